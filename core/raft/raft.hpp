#pragma once

#include "core/configuration.hpp"
#include "core/ensure.hpp"
#include "core/event/recorder.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/leader_commit.hpp"
#include "core/raft/log.hpp"
#include "core/raft/message.hpp"
#include "core/raft/options.hpp"
#include "core/raft/progress.hpp"
#include "core/random.hpp"
#include "core/server_state.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

// Raft in one page. § numbers are those of Ongaro's thesis, "Consensus: Bridging Theory and
// Practice" (2014).
//
// Servers agree on a log. Time is cut into terms; a term has at most one leader, because a server
// votes once a term, and never forgets it (§3.4): term and vote are on the disk before a vote
// leaves. A server votes only for a candidate whose log is at least as up to date as its own
// (§3.6.1), so that a leader has every committed entry.
//
// The leader appends what clients ask for and sends it on. An AppendEntries names the entry before
// its own; a follower that has that one takes the rest, and cuts off what differs (§3.5). So two
// logs that share an entry share everything before it. An entry of the leader's own term that a
// majority has on its disks is committed, and with it all before it (§3.6.2). Committed entries are
// applied in order, by everybody.
//
// What we do beyond the basic protocol:
//   pre-vote       a server asks whether it would win before it raises its term (§9.6), so one that
//                  was cut off does not disturb the others when it comes back;
//   check-quorum   a leader that does not hear a majority for an election timeout gives up (§6.2);
//                  and votes against a leader that is alive are refused, without taking up the
//                  candidate's term (§4.2.3);
//   no-op          a new leader appends one, so that it can commit what earlier terms left (§6.4);
//   conflict hints a rejected append says where the logs may agree: one round trip a term (§3.5);
//   pipelining     AppendEntries follow each other without waiting, within a window (§10.2.2), and
//                  leave while the leader's own write is under way (§10.2.1);
//   reads          the leader notes its commit index, asks a majority whether it still
//                  leads, and answers once it has applied that far (§6.4); no clocks;
//   membership     one server at a time (§4.1), and only after a commit in the leader's own term
//                  (Ongaro 2015); new servers come in as learners (§4.2.1);
//   snapshots      what is in the state on the disk may go from the log; a follower that lacks such
//                  entries is sent the state in parts, then goes on with the log behind it (§5);
//   starts         a server that was put back to an older copy of its disk is recognised, and its
//                  promises count again when it has caught up as a learner (starts.cpp);
//   transfer       the leader brings its successor up to date and tells it to campaign (§3.10).
//
// Slow disks make writes slower but do not cause elections. A member whose reply is waiting for its
// disk says so (WriteInProgress), which counts for the leader's quorum check and makes a candidate
// wait. While it writes a term or a vote, it neither campaigns nor grants pre-votes.
//
// Where we differ: a broken connection to the leader ends the belief that it is alive and brings
// the next pre-vote forward. That can cost a needless pre-vote, never more. A leader whose own disk
// stalls steps down if the others are faster, because it could lead for ever without it. One whose
// disk is full looks for a successor with room; a server that cannot write at all is silent where
// it would have to promise, as if its messages were lost. Left out: joint consensus, leases.
//
// Raft does not depend on the state machine. Commands, snapshot chunks and forwarded requests are
// opaque bytes, which the caller (core/replica) encodes and decodes.

namespace graftd {

// The two operations on opaque commands that Raft needs from the state machine.
struct CommandInspector {
  // Returns true if the state machine can apply the payload, which is untrusted. A follower rejects
  // any other entry before it reaches the log. Configuration entries are not passed here.
  bool (*is_readable)(std::string_view payload);
  // Describes an entry of any kind for the event stream.
  event::EntrySummary (*summarize)(const Entry& entry);
};

class Raft {
 public:
  // `snapshot` must end at the base of the log or at one of its entries. `options` and `recorder`
  // must outlive this object.
  Raft(const Identity& identity,
       const RaftOptions& options,
       CommandInspector commands,
       RecoveredLog recovered,
       SnapshotMetadata snapshot,
       Moment now,
       EventRecorder& recorder);

  void tick(RaftTurn& turn);
  // Forwards are the replica's business; everything else comes here. False: no member sends this,
  // and nothing may be done about it.
  bool receive(RaftTurn& turn, const Received& received);
  void persisted(RaftTurn& turn, const Persisted& written);
  void peer_link(RaftTurn& turn, const PeerLink& link);
  void meet(RaftTurn& turn, const Introduction& peer);
  Instant deadline() const;
  // A leader sends what was proposed and asked since the last one, once for all of it.
  void end_batch(RaftTurn& turn);
  bool awaits_batch_end() const;

  // ---- only in a leader ----

  // Appends; it is sent at the end of the batch, and committed when commit() reaches it and the
  // entry there has this term.
  Position propose(RaftTurn& turn, Payload payload, const std::string& op);
  // Why no change of the membership can be made now; nothing when one can.
  std::optional<std::string> change_refusal() const;
  // Why the cluster would be left without a quorum of servers that answer.
  std::optional<std::string> quorum_refusal(const Configuration& wanted, Instant now) const;
  Position propose_configuration(RaftTurn& turn, Configuration wanted, std::string_view kind);
  std::uint64_t ask_all(RaftTurn& turn);  // for an answer, by whose number one knows it:
  bool has_majority_since(std::uint64_t round, const Configuration& wanted) const;
  // A number that take_confirmed_reads() will give back, unless leadership is lost before.
  std::uint64_t request_read(RaftTurn& turn, const std::string& op);
  bool transfer_to(RaftTurn& turn, std::optional<NodeId> to);  // false: nobody fits

  struct ConfirmedRead {
    std::uint64_t id = 0;
    Index index;  // the state as of this entry, or any later one, may be shown
  };

  std::vector<ConfirmedRead> take_confirmed_reads();

  std::vector<NodeId> peers_awaiting_snapshot() const;
  void send_install(RaftTurn& turn, const NodeId& peer, InstallRequest request);

  const Progress* progress_of(const NodeId& peer) const;
  bool heard_lately(const NodeId& peer, Instant now) const;
  // Heard within some heartbeats, and its stream has not broken since.
  bool answers(const NodeId& peer, Instant now) const;
  // Heard, and has nearly all that the log had an election timeout ago, however fast it grows.
  bool is_level(const NodeId& peer, Instant now) const;
  // Returns true if a quorum, this server included, answers().
  bool has_quorum_contact(Instant now) const;
  bool transferring() const;

  std::uint64_t uncommitted_bytes() const { return uncommitted_bytes_; }

  // ---- in any role ----

  bool leads() const { return std::holds_alternative<Leader>(role_); }

  // Leads, and has committed an entry of its own term: knows what is committed (§6.4).
  bool leads_for_sure() const;
  RoleName role_name() const;

  // Takes the commit index from a message of the current leader other than AppendEntries.
  void learn_commit(RaftTurn& turn, Index committed);
  void take_disk_space(RaftTurn& turn, DiskSpace space);

  DiskSpace disk_space() const { return disk_space_; }

  Term term() const { return hard_state_.term; }

  bool has_forgotten() const;  // what it promised: its directory is an older copy
  bool is_overruled() const;   // by a majority that had forgotten what was confirmed here
  // The last start of a server that was heard of; null when it had another directory then.
  const KnownStart* known_start(const NodeId& server, DirectoryId directory) const;
  // Returns true if every member supported this wire version when it was last met.
  bool all_speak(std::uint8_t version) const;
  // The start before which a joiner has promised nothing; 0: not known.
  Incarnation joins_since(const NodeId& server, DirectoryId directory) const;

  const std::optional<NodeId>& vote() const { return hard_state_.vote; }

  const std::optional<NodeId>& leader() const { return leader_; }

  // The leader as long as it is heard, for people: after that nobody knows whether it leads.
  std::optional<NodeId> leader_in_sight(Instant now) const;
  bool has_leader(Instant now) const;

  std::optional<Instant> leader_heard() const { return leader_heard_; }

  std::optional<Index> leader_committed_lately() const { return leader_commit_.lately(); }

  Index commit() const { return commit_; }

  Index persisted_index() const { return persisted_; }

  const Log& log() const { return log_; }

  const Configuration& configuration() const { return configurations_.back().configuration; }

  Index configuration_index() const { return configurations_.back().index; }

  // The members in force and, until these are committed, those before, too: the leader that removes
  // itself counts the answers of the others, and tells them what they have come to (catalogue M2).
  Configuration contacts() const;

  Position snapshot() const { return snapshot_; }

  // Returns the metadata for a snapshot of the state after entry `applied`.
  SnapshotMetadata snapshot_metadata_at(Index applied) const;
  void snapshot_written(Position position);
  void compact(RaftTurn& turn, std::optional<Index> needed_after);

  // Whether another entry is committed there.
  bool contradicts(const Position& position) const;
  bool makes_superfluous(RaftTurn& turn, const Position& position);
  // Replaces the log with a snapshot that is already on disk. `state_hash` is only for the event.
  void take_installed(RaftTurn& turn,
                      const SnapshotMetadata& snapshot,
                      Digest state_hash,
                      const NodeId& from);
  void answer_install(RaftTurn& turn, const NodeId& leader, InstallReply reply);

  // Drops a message that no member sends: told once for each sender, then only counted.
  void refuse(RaftTurn& turn, const Message& message, std::string_view flaw);

  std::uint64_t refused_messages() const { return refused_messages_; }

  // The number that the next message gets, and its stamp; for the replica's own messages.
  Message make_message(RaftTurn& turn, NodeId to, MessageBody&& body);
  void record_send(RaftTurn& turn, const Message& message);

 private:
  struct Follower {};

  struct PreCandidate {
    std::set<NodeId> granted;
    std::set<NodeId> refused;
  };

  struct Candidate {
    std::set<NodeId> granted;  // itself only once its own vote is on the disk
    std::set<NodeId> refused;
  };

  struct Transfer {
    NodeId to;
    Instant deadline;
    bool ordered = false;
  };

  struct ReadRound {
    std::uint64_t number = 0;
    Index index;
    std::vector<std::uint64_t> reads;
  };

  struct Leader {
    std::map<NodeId, Progress> peers;
    Index first;          // the no-op of this term
    Instant since;        // when this term began for us
    Duration patience{};  // how long a follower may be silent before the quorum check misses it
    Instant heartbeat_due, quorum_check_due;
    Index last_at_check, last_before;  // the last entries at the last two of these checks
    bool proposed = false;             // since the last batch ended
    std::uint64_t batch_cause = 0;     // the event that led to the last proposal or read of it
    std::uint64_t round = 0;
    std::vector<std::uint64_t> reads;  // wait for the next round
    std::optional<ReadRound> confirming;
    std::optional<Transfer> transfer;
    Instant successor_due;              // with too little room on the disk: find one
    std::set<NodeId> tried_successors;  // in vain
  };

  struct ConfigurationAt {
    Index index;
    Configuration configuration;
    std::string_view kind;
  };

  // raft.cpp: terms, roles, time
  bool settle_term(RaftTurn& turn, const Message& message);
  void adopt_term(RaftTurn& turn, Term term, std::string_view why);
  void save_hard_state(RaftTurn& turn);
  void become_follower(RaftTurn& turn, std::string_view why);
  void record_role(RaftTurn& turn,
                   std::string_view from,
                   std::string_view why,
                   const std::set<NodeId>& votes = {});
  void see_leader(RaftTurn& turn, const NodeId& leader);
  void reset_election_timer(Instant now);
  void send(RaftTurn& turn, NodeId to, MessageBody&& body, bool promises);
  void record_receive(RaftTurn& turn, const Message& message, bool resets_timer);

  Leader& leader_role() { return std::get<Leader>(role_); }

  const Leader& leader_role() const { return std::get<Leader>(role_); }

  // `see(progress)` for each voter; nullptr is this server. For a leader only.
  template <class See>
  void for_each_voter(See see) const {
    auto peer = leader_role().peers.begin();  // in the same order
    for (const auto& [id, member] : configuration().members) {
      if (member.role != MemberRole::voter) {
        continue;
      }
      if (id == self_) {
        see(nullptr);
        continue;
      }
      while (peer != leader_role().peers.end() && peer->first != id) {
        ++peer;
      }
      ensure(peer != leader_role().peers.end(), "a leader knows all voters");
      see(&peer->second);
    }
  }

  // starts.cpp
  bool is_void(const NodeId& server, Incarnation start) const;
  bool is_forgetful(const NodeId& peer) const;
  bool majority_remembers() const;
  bool is_answer_of_an_earlier_life(const Message& message) const;
  bool make_room_in(KnownStarts& starts) const;
  void remember(RaftTurn& turn, const NodeId& peer, const KnownStart& start);
  void learn_own_loss(RaftTurn& turn, const NodeId& from, Incarnation start);
  bool overrules(RaftTurn& turn, const NodeId& leader, const AppendRequest& request);
  void trust_again(const Introduction& peer);
  void distrust(RaftTurn& turn, const NodeId& peer, Forgotten what, std::string_view why);
  void take_back_forgetful(RaftTurn& turn);
  void vote_again(RaftTurn& turn, const Configuration& old);
  void remember_members(RaftTurn& turn);

  // flaws.cpp
  std::string_view flaw_of(const Message& message) const;
  bool refuse_far_term(RaftTurn& turn, const Received& received);

  // election.cpp
  bool leader_is_alive(Instant now) const;
  bool is_voter_here(const Configuration& configuration) const;
  bool may_campaign() const;
  void set_campaign_timer(Instant now);
  void report_pending_vote(RaftTurn& turn);
  void note_vote_written(RaftTurn& turn);
  void start_pre_vote(RaftTurn& turn, std::string_view why);
  void start_election(RaftTurn& turn, bool transfer, std::string_view why);
  void ask_for_votes(RaftTurn& turn, bool pre, bool transfer);
  void count_pre_votes(RaftTurn& turn);
  void count_votes(RaftTurn& turn);
  void become_leader(RaftTurn& turn);
  std::string_view vote_refusal(const Message& message,
                                const VoteRequest& request,
                                Instant now) const;
  void on_vote_request(RaftTurn& turn, const Message& message, const VoteRequest& request);
  void refuse_while_leader_lives(RaftTurn& turn,
                                 const Message& message,
                                 const VoteRequest& request);
  void on_vote_reply(RaftTurn& turn, const Message& message, const VoteReply& reply);
  void on_timeout_now(RaftTurn& turn, const Message& message);
  VoteOutcome outcome_among_voters(const std::set<NodeId>& granted,
                                   const std::set<NodeId>& refused) const;

  // replication.cpp
  void append_own(RaftTurn& turn, Payload payload, const std::string& op, std::string_view source);
  void store_entry(RaftTurn& turn, Entry entry);
  void replicate(RaftTurn& turn);
  void replicate_to(RaftTurn& turn, const NodeId& peer, Progress& progress);
  void send_append(RaftTurn& turn, const NodeId& peer, Progress& progress, bool with_entries);
  void send_heartbeats(RaftTurn& turn);
  void send_heartbeat(RaftTurn& turn, const NodeId& peer, Progress& progress);
  void on_append_request(RaftTurn& turn, const Message& message, const AppendRequest& request);
  void accept_entries(RaftTurn& turn, const AppendRequest& request);
  bool chain_is_whole(const AppendRequest& request) const;
  bool is_readable(const Entry& entry) const;
  bool is_durable(Index match) const;
  void reply_to_append(RaftTurn& turn, const NodeId& leader, const AppendReply& reply);
  void on_write_in_progress(RaftTurn& turn, const Message& message, const WriteInProgress& notice);
  void cut_off(RaftTurn& turn, Index from);
  Progress* hear(const RaftTurn& turn, const NodeId& peer);
  void on_append_reply(RaftTurn& turn, const Message& message, const AppendReply& reply);
  void advance_commit_by_quorum(RaftTurn& turn);
  void advance_commit(RaftTurn& turn, Index to, std::string_view by);
  void record_append(RaftTurn& turn,
                     Position before,
                     const std::string& op,
                     std::string_view source);
  void record_progress(RaftTurn& turn, const NodeId& peer, const Progress& progress);

  // snapshot.cpp
  void on_install_reply(RaftTurn& turn, const Message& message, const InstallReply& reply);

  // read.cpp
  bool may_start_read_round() const;
  void start_read_round(RaftTurn& turn);
  void ask_nearest(RaftTurn& turn);
  void confirm_reads(RaftTurn& turn);

  // membership.cpp
  void take_configuration(RaftTurn& turn, const Entry& entry, std::string_view kind);
  void roll_back_configurations(RaftTurn& turn, Index from);
  void settle_configurations(RaftTurn& turn, Index old_commit);
  void match_peers_to_configuration(RaftTurn& turn, const Configuration& old);
  void promote_learners(RaftTurn& turn);
  void look_for_dead(RaftTurn& turn);
  bool others_write_faster(Instant now) const;
  void check_quorum(RaftTurn& turn);
  void pursue_transfer(RaftTurn& turn);
  std::optional<NodeId> best_successor(Instant now, const std::set<NodeId>& except) const;
  void seek_successor(RaftTurn& turn);

  NodeId self_;
  DirectoryId directory_;
  Incarnation incarnation_;
  std::vector<Incarnation> starts_;  // of our directory, the newest first
  KnownStarts known_starts_;         // of the others, as on our disk
  std::map<NodeId, Forgotten> forgetful_;
  KnownStarts met_;       // who was greeted last under each name
  Incarnation forgot_{};  // a start of ours that we do not know
  bool overruled_ = false;
  const RaftOptions& options_;
  CommandInspector commands_;
  EventRecorder& recorder_;
  Random random_;

  HardState hard_state_;
  Log log_;
  std::vector<ConfigurationAt> configurations_;  // the last is in force; never empty
  Index commit_;
  Index matched_;      // the log is known to match that of the current leader up to here
  Index persisted_;    // our own disk has the log up to here
  Position snapshot_;  // our own disk has the state up to here
  Index compact_to_;   // the log is compacted up to here, step by step
  std::uint64_t uncommitted_bytes_ = 0;
  DiskSpace disk_space_ = DiskSpace::enough;

  std::variant<Follower, PreCandidate, Candidate, Leader> role_;
  std::optional<NodeId> leader_;         // of the current term, once known
  std::optional<Instant> leader_heard_;  // nothing: not believed to be alive
  LeaderCommit leader_commit_;
  Instant election_due_;
  Instant timer_set_;
  std::optional<Instant> vote_since_;  // since when a term or a vote has been waiting for the disk
  std::optional<Instant>
      write_since_;  // since when the disk has been busy without finishing a write
  std::optional<Instant>
      vote_notice_due_;  // the next WriteInProgress for the candidate we voted for

  std::map<NodeId, std::uint64_t> refused_;  // messages that no member sends, by who sent them
  std::uint64_t refused_messages_ = 0;       // of all of them
  std::uint64_t messages_made_ = 0;
  std::uint64_t reads_made_ = 0;
  std::vector<ConfirmedRead> confirmed_reads_;
};

}  // namespace graftd
