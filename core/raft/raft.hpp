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

namespace graftd::raft {

// The two operations on opaque commands that Raft needs from the state machine.
struct CommandInspector {
  // Returns true if the state machine can apply the payload, which is untrusted. A follower rejects
  // any other entry before it reaches the log. Configuration entries are not passed here.
  bool (*is_decodable)(std::string_view payload);
  // Describes an entry of any kind for the event stream.
  event::EntrySummary (*summarize)(const Entry& entry);
};

class Raft {
 public:
  // `snapshot` must end at the base of the log or at one of its entries. `options` and `recorder`
  // must outlive this object.
  Raft(const Identity& identity,
       const Options& options,
       CommandInspector commands,
       RecoveredLog recovered,
       SnapshotMetadata snapshot_position,
       Timestamps now,
       event::Recorder& recorder);

  void tick(StepContext& ctx);
  // Forwards are the replica's business; everything else comes here. False: no member sends this,
  // and nothing may be done about it.
  bool receive(StepContext& ctx, const ReceivedMessage& received);
  void on_persisted(StepContext& ctx, const Persisted& written);
  void on_peer_link_change(StepContext& ctx, const PeerLinkChange& link);
  void on_peer_handshake(StepContext& ctx, const PeerHandshake& peer);
  Instant deadline() const;
  // A leader sends what was proposed and asked since the last one, once for all of it.
  void end_batch(StepContext& ctx);
  bool needs_batch_end() const;

  // ---- only in a leader ----

  // Appends; it is sent at the end of the batch, and committed when commit() reaches it and the
  // entry there has this term.
  Position propose(StepContext& ctx, Payload payload, const std::string& op_id);
  // Why no change of the membership can be made now; nothing when one can.
  std::optional<std::string> check_membership_change() const;
  // Why the cluster would be left without a quorum of servers that answer.
  std::optional<std::string> check_live_quorum(const Configuration& proposed, Instant now) const;
  Position propose_configuration(StepContext& ctx, Configuration proposed, std::string_view kind);
  std::uint64_t start_heartbeat_round(
      StepContext& ctx);  // for an answer, by whose number one knows it:
  bool has_quorum_acked(std::uint64_t round, const Configuration& proposed) const;
  // A number that take_confirmed_reads() will give back, unless leadership is lost before.
  std::uint64_t request_read(StepContext& ctx, const std::string& op_id);
  bool transfer_leadership(StepContext& ctx, std::optional<NodeId> to);  // false: nobody fits

  struct ConfirmedRead {
    std::uint64_t id = 0;
    Index index;  // the state as of this entry, or any later one, may be shown
  };

  std::vector<ConfirmedRead> drain_confirmed_reads();

  std::vector<NodeId> peers_awaiting_snapshot() const;
  void send_snapshot_chunk(StepContext& ctx, const NodeId& peer, InstallSnapshotRequest request);

  const Progress* progress_of(const NodeId& peer) const;
  bool is_recently_active(const NodeId& peer, Instant now) const;
  // Heard within some heartbeats, and its stream has not broken since.
  bool is_peer_responsive(const NodeId& peer, Instant now) const;
  // Heard, and has nearly all that the log had an election timeout ago, however fast it grows.
  bool is_caught_up(const NodeId& peer, Instant now) const;
  // Returns true if a quorum, this server included, answers().
  bool has_quorum_contact(Instant now) const;
  bool is_transferring() const;

  std::uint64_t uncommitted_bytes() const { return uncommitted_bytes_; }

  // ---- in any role ----

  bool is_leader() const { return std::holds_alternative<Leader>(role_); }

  // Leads, and has committed an entry of its own term: knows what is committed (§6.4).
  bool has_committed_in_term() const;
  RaftRole role() const;

  // Takes the commit index from a message of the current leader other than AppendEntries.
  void learn_commit(StepContext& ctx, Index committed);
  void set_disk_space(StepContext& ctx, DiskSpace space);

  DiskSpace disk_space() const { return disk_space_; }

  Term term() const { return hard_state_.term; }

  bool is_rolled_back() const;  // what it promised: its directory is an older copy
  bool has_diverged() const;    // by a majority that had forgotten what was confirmed here
  // The last start of a server that was heard of; null when it had another directory then.
  const PeerIncarnation* find_peer_incarnation(const NodeId& server, StorageId storage_id) const;
  // Returns true if every member supported this wire version when it was last met.
  bool all_members_support(std::uint8_t version) const;
  // The start before which a joiner has promised nothing; 0: not known.
  Incarnation min_incarnation_for_join(const NodeId& server, StorageId storage_id) const;

  const std::optional<NodeId>& vote() const { return hard_state_.vote; }

  const std::optional<NodeId>& leader() const { return leader_; }

  // The leader as long as it is heard, for people: after that nobody knows whether it leads.
  std::optional<NodeId> live_leader(Instant now) const;
  bool has_live_leader(Instant now) const;

  std::optional<Instant> last_leader_contact() const { return last_leader_contact_; }

  std::optional<Index> recent_leader_commit() const { return leader_commit_.recent_commit(); }

  Index commit_index() const { return commit_; }

  Index persisted_index() const { return persisted_; }

  const Log& log() const { return log_; }

  const Configuration& configuration() const { return configurations_.back().configuration; }

  Index configuration_index() const { return configurations_.back().index; }

  // The members in force and, until these are committed, those before, too: the leader that removes
  // itself counts the answers of the others, and tells them what they have come to (catalogue M2).
  Configuration peers_to_connect() const;

  Position snapshot_position() const { return snapshot_; }

  // Returns the metadata for a snapshot of the state after entry `applied`.
  SnapshotMetadata snapshot_metadata_at(Index applied) const;
  void on_snapshot_written(Position position);
  void compact(StepContext& ctx, std::optional<Index> needed_after);

  // Whether another entry is committed there.
  bool conflicts_with_committed(const Position& position) const;
  bool try_skip_snapshot(StepContext& ctx, const Position& position);
  // Replaces the log with a snapshot that is already on disk. `state_hash` is only for the event.
  void on_snapshot_installed(StepContext& ctx,
                             const SnapshotMetadata& snapshot,
                             Digest state_hash,
                             const NodeId& from);
  void send_snapshot_reply(StepContext& ctx, const NodeId& leader, InstallSnapshotReply reply);

  // Drops a message that no member sends: told once for each sender, then only counted.
  void reject_message(StepContext& ctx, const Message& message, std::string_view error);

  std::uint64_t rejected_messages() const { return rejected_messages_; }

  // The number that the next message gets, and its stamp; for the replica's own messages.
  Message make_message(StepContext& ctx, NodeId to, MessageBody&& body);
  void record_send(StepContext& ctx, const Message& message);

 private:
  struct Follower {};

  struct PreCandidate {
    std::set<NodeId> granted;
    std::set<NodeId> rejected;
  };

  struct Candidate {
    std::set<NodeId> granted;  // itself only once its own vote is on the disk
    std::set<NodeId> rejected;
  };

  struct LeadershipTransfer {
    NodeId to;
    Instant deadline;
    bool timeout_now_sent = false;
  };

  struct ReadRound {
    std::uint64_t number = 0;
    Index index;
    std::vector<std::uint64_t> reads;
  };

  struct Leader {
    std::map<NodeId, Progress> peers;
    Index noop_index;    // the no-op of this term
    Instant elected_at;  // when this term began for us
    Duration
        quorum_timeout{};  // how long a follower may be silent before the quorum check misses it
    Instant heartbeat_due, quorum_check_due;
    Index last_index_at_check,
        last_index_at_previous_check;   // the last entries at the last two of these checks
    bool has_unsent_proposals = false;  // since the last batch ended
    std::uint64_t batch_cause = 0;      // the event that led to the last proposal or read of it
    std::uint64_t round = 0;
    std::vector<std::uint64_t> queued_reads;  // wait for the next round
    std::optional<ReadRound> active_read_round;
    std::optional<LeadershipTransfer> transfer;
    Instant successor_search_due;       // with too little room on the disk: find one
    std::set<NodeId> tried_successors;  // in vain
  };

  struct ConfigurationEntry {
    Index index;
    Configuration configuration;
    std::string_view kind;
  };

  // raft.cpp: terms, roles, time
  bool check_term(StepContext& ctx, const Message& message);
  void adopt_term(StepContext& ctx, Term term, std::string_view reason);
  void save_hard_state(StepContext& ctx);
  void become_follower(StepContext& ctx, std::string_view reason);
  void record_role_change(StepContext& ctx,
                          std::string_view from,
                          std::string_view reason,
                          const std::set<NodeId>& votes = {});
  void on_leader_contact(StepContext& ctx, const NodeId& leader);
  void reset_election_timer(Instant now);
  void send(StepContext& ctx, NodeId to, MessageBody&& body, bool requires_persist);
  void record_receive(StepContext& ctx, const Message& message, bool resets_timer);

  Leader& leader_state() { return std::get<Leader>(role_); }

  const Leader& leader_state() const { return std::get<Leader>(role_); }

  // `see(progress)` for each voter; nullptr is this server. For a leader only.
  template <class Visitor>
  void for_each_voter(Visitor visit) const {
    auto peer = leader_state().peers.begin();  // in the same order
    for (const auto& [id, member] : configuration().members) {
      if (member.role != MemberRole::voter) {
        continue;
      }
      if (id == self_) {
        visit(nullptr);
        continue;
      }
      while (peer != leader_state().peers.end() && peer->first != id) {
        ++peer;
      }
      ensure(peer != leader_state().peers.end(), "a leader knows all voters");
      visit(&peer->second);
    }
  }

  // starts.cpp
  bool is_superseded(const NodeId& server, Incarnation incarnation) const;
  bool is_fenced(const NodeId& peer) const;
  bool has_intact_quorum() const;
  bool is_reply_from_old_incarnation(const Message& message) const;
  bool evict_if_full(PeerIncarnations& incarnations) const;
  void save_peer_incarnation(StepContext& ctx,
                             const NodeId& peer,
                             const PeerIncarnation& incarnation);
  void on_own_rollback(StepContext& ctx, const NodeId& from, Incarnation incarnation);
  bool detect_divergence(StepContext& ctx, const NodeId& leader, const AppendRequest& request);
  void maybe_unfence(const PeerHandshake& peer);
  void fence(StepContext& ctx, const NodeId& peer, Rollback rollback, std::string_view reason);
  void readmit_fenced_members(StepContext& ctx);
  void spend_vote_on_readmission(StepContext& ctx, const Configuration& old);
  void save_member_incarnations(StepContext& ctx);

  // flaws.cpp
  std::string_view validate_message(const Message& message) const;
  bool reject_implausible_term(StepContext& ctx, const ReceivedMessage& received);

  // election.cpp
  bool leader_is_alive(Instant now) const;
  bool is_self_voter(const Configuration& configuration) const;
  bool can_campaign() const;
  void set_campaign_timer(Instant now);
  void report_pending_vote(StepContext& ctx);
  void on_vote_persisted(StepContext& ctx);
  void start_pre_vote(StepContext& ctx, std::string_view reason);
  void start_election(StepContext& ctx, bool transfer, std::string_view reason);
  void request_votes(StepContext& ctx, bool pre_vote, bool transfer);
  void count_pre_votes(StepContext& ctx);
  void count_votes(StepContext& ctx);
  void become_leader(StepContext& ctx);
  std::string_view vote_rejection_reason(const Message& message,
                                         const VoteRequest& request,
                                         Instant now) const;
  void on_vote_request(StepContext& ctx, const Message& message, const VoteRequest& request);
  void reject_vote_leader_alive(StepContext& ctx,
                                const Message& message,
                                const VoteRequest& request);
  void on_vote_reply(StepContext& ctx, const Message& message, const VoteReply& reply);
  void on_timeout_now(StepContext& ctx, const Message& message);
  VoteOutcome tally_among_voters(const std::set<NodeId>& granted,
                                 const std::set<NodeId>& rejected) const;

  // replication.cpp
  void append_as_leader(StepContext& ctx,
                        Payload payload,
                        const std::string& op_id,
                        std::string_view source);
  void store_entry(StepContext& ctx, Entry entry);
  void replicate(StepContext& ctx);
  void replicate_to(StepContext& ctx, const NodeId& peer, Progress& progress);
  void send_append(StepContext& ctx, const NodeId& peer, Progress& progress, bool with_entries);
  void send_heartbeats(StepContext& ctx);
  void send_heartbeat(StepContext& ctx, const NodeId& peer, Progress& progress);
  void on_append_request(StepContext& ctx, const Message& message, const AppendRequest& request);
  void accept_entries(StepContext& ctx, const AppendRequest& request);
  bool verify_log_hashes(const AppendRequest& request) const;
  bool is_decodable(const Entry& entry) const;
  bool is_durable(Index match) const;
  void reply_to_append(StepContext& ctx, const NodeId& leader, const AppendReply& reply);
  void on_write_in_progress(StepContext& ctx,
                            const Message& message,
                            const WriteInProgress& notice);
  void truncate_log(StepContext& ctx, Index from);
  Progress* mark_contact(const StepContext& ctx, const NodeId& peer);
  void on_append_reply(StepContext& ctx, const Message& message, const AppendReply& reply);
  void advance_commit_by_quorum(StepContext& ctx);
  void advance_commit(StepContext& ctx, Index to, std::string_view source);
  void record_append(StepContext& ctx,
                     Position prev,
                     const std::string& op_id,
                     std::string_view source);
  void record_progress(StepContext& ctx, const NodeId& peer, const Progress& progress);

  // snapshot.cpp
  void on_snapshot_reply(StepContext& ctx,
                         const Message& message,
                         const InstallSnapshotReply& reply);

  // read.cpp
  bool can_start_read_round() const;
  void start_read_round(StepContext& ctx);
  void send_heartbeats_to_quorum(StepContext& ctx);
  void confirm_reads(StepContext& ctx);

  // membership.cpp
  void on_configuration_appended(StepContext& ctx, const Entry& entry, std::string_view kind);
  void roll_back_configurations(StepContext& ctx, Index from);
  void commit_configurations(StepContext& ctx, Index old_commit);
  void update_peer_progress(StepContext& ctx, const Configuration& old);
  void promote_learners(StepContext& ctx);
  void check_unreachable_voters(StepContext& ctx);
  bool has_faster_quorum(Instant now) const;
  void check_quorum(StepContext& ctx);
  void advance_transfer(StepContext& ctx);
  std::optional<NodeId> best_successor(Instant now, const std::set<NodeId>& except) const;
  void maybe_transfer_for_disk_space(StepContext& ctx);

  NodeId self_;
  StorageId storage_id_;
  Incarnation incarnation_;
  std::vector<Incarnation> incarnations_;  // of our directory, the newest first
  PeerIncarnations peer_incarnations_;     // of the others, as on our disk
  std::map<NodeId, Rollback> rollbacks_;
  PeerIncarnations handshakes_;     // who was greeted last under each name
  Incarnation lost_incarnation_{};  // a start of ours that we do not know
  bool diverged_ = false;
  const Options& options_;
  CommandInspector commands_;
  event::Recorder& recorder_;
  Random random_;

  HardState hard_state_;
  Log log_;
  std::vector<ConfigurationEntry> configurations_;  // the last is in force; never empty
  Index commit_;
  Index matched_;      // the log is known to match that of the current leader up to here
  Index persisted_;    // our own disk has the log up to here
  Position snapshot_;  // our own disk has the state up to here
  Index compact_to_;   // the log is compacted up to here, step by step
  std::uint64_t uncommitted_bytes_ = 0;
  DiskSpace disk_space_ = DiskSpace::enough;

  std::variant<Follower, PreCandidate, Candidate, Leader> role_;
  std::optional<NodeId> leader_;                // of the current term, once known
  std::optional<Instant> last_leader_contact_;  // nothing: not believed to be alive
  LeaderCommitTracker leader_commit_;
  Instant election_due_;
  Instant election_timer_start_;
  std::optional<Instant>
      vote_pending_since_;  // since when a term or a vote has been waiting for the disk
  std::optional<Instant>
      write_pending_since_;  // since when the disk has been busy without finishing a write
  std::optional<Instant>
      vote_notice_due_;  // the next WriteInProgress for the candidate we voted for

  std::map<NodeId, std::uint64_t>
      rejected_by_sender_;               // messages that no member sends, by who sent them
  std::uint64_t rejected_messages_ = 0;  // of all of them
  std::uint64_t last_message_number_ = 0;
  std::uint64_t last_read_id_ = 0;
  std::vector<ConfirmedRead> confirmed_reads_;
};

}  // namespace graftd::raft
