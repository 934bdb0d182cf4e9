#pragma once

#include "core/kv/sessions.hpp"
#include "core/kv/state_machine.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/lease_countdown.hpp"
#include "core/replica/payloads.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/replica.hpp"
#include "core/replica/watch_hub.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd {

// How this server stands towards requests: when it changes, those that wait get another chance.
struct Standing {
  bool leads = false;
  bool transferring = false;
  Term term;
  std::optional<NodeId> leader;  // known, and believed to be alive
  bool operator==(const Standing&) const = default;
};

// The state that a leader sends, as far as it has come. The parts are on the disk, too.
struct Incoming {
  std::uint64_t reception = 0;  // one state may be begun again while a part of it is being written
  NodeId from;
  Term term;
  std::uint64_t transfer = 0;
  Position position;
  Instant heard{};          // its last message
  std::uint64_t parts = 0;  // that are here and on the disk
  StateMachine values;
  Sessions sessions;
  History pages;                     // to be taken into `values` with the last part,
  Leases leases;                     // and these
  bool taken = false;                // the part after those is here, but not on the disk yet
  std::optional<SavePart> waiting;   // it waits for the write under way
  std::optional<SnapshotHead> head;  // it is the last one

  bool load(const Record& record) {
    return load_record({sessions, pages, leases}, record.name, record.bytes);
  }

  bool continue_history(const Revisions& revisions) {
    return values.continue_history(revisions, std::move(pages), std::move(leases));
  }

  bool belongs_to(Term of, std::uint64_t which) const { return term == of && transfer == which; }
};

// A StateWrite under way: what its end will mean.
struct SavedChanges {
  Position position;
  Digest digest;
};

struct SavedPart {
  std::uint64_t reception = 0;
};

using StateUnderWay = std::variant<SavedChanges, SavedPart>;

// The state as it is being sent to one follower. What it shows of the keys is kept by StateMachine.
struct Outgoing {
  std::uint64_t transfer = 0;
  SnapshotHead head;
  // Encoded at once, as they are when it begins; sessions_max bounds them.
  std::vector<Record> records;
  std::size_t records_taken = 0;           // into parts
  std::optional<History::Reader> history;  // nullopt once all of it has been read
  InstallRequest under_way;                // sent again until it is answered
  Instant sent;
};

// When which revision was the last one, by this server's clock: a sample now and then.
class RevisionTimes {
 public:
  void note(Revision now, Instant at);
  // The last one that is known to be so old.
  Revision older_than(Duration age, Instant now) const;

 private:
  static constexpr Duration between = std::chrono::seconds(1);
  static constexpr std::size_t samples_max = 4096;  // then every other one goes

  struct Sample {
    Revision revision;
    Instant at;
  };

  std::vector<Sample> samples_;
};

// What Replica is made of: Raft below, the key-values above, and the requests in between.
struct Replica::State {
  State(Identity who, ReplicaOptions wanted, Recovered recovered, Moment now);

  // replica.cpp
  void step(Turn& turn, Input& input);
  void on_message(Turn& turn, Received& received);
  void on_space_left(Turn& turn, const SpaceLeft& left);
  void tell_wrong_clock(Turn& turn, const Message& message);
  void on_peer_link(Turn& turn, const PeerLink& link);
  void on_report(Turn& turn, EventBody body);
  void settle(Turn& turn);
  Digest state_digest() const;
  SnapshotHead snapshot_head() const;
  void answer_confirmed_reads(Turn& turn);
  void take_stand(Turn& turn);
  void expire(Turn& turn);
  Standing standing() const;

  // apply.cpp
  void apply_committed(Turn& turn);
  Outcome carry_out(const Entry& entry);
  void answer_proposed(Turn& turn, const Entry& entry, const Outcome& outcome);
  Refused refusal_of_flaw(Flaw flaw) const;
  static Refused stale_auth_refusal();
  Outcome carry_out_in_session(const Entry& entry);
  Outcome repeat(const KeyTransaction& transaction, const Sessions::Repeated& repeated) const;
  Outcome carry_out_fresh(const Entry& entry, const SessionKey* session);

  // requests.cpp
  void on_client_request(Turn& turn, ClientRequest asked);
  void on_forward(Turn& turn,
                  const Message& message,
                  DirectoryId directory,
                  Duration timeout,
                  GuardedRequest&& forward);
  void on_forward_reply(Turn& turn,
                        const Message& message,
                        const ForwardReply& reply,
                        Outcome&& outcome);
  void dispatch(Turn& turn, Ticket ticket);
  void forward(Turn& turn, Ticket ticket, const NodeId& leader);
  void lead(Turn& turn, Ticket ticket);
  void propose(Turn& turn, Ticket ticket, const Command& command);
  void propose_write(Turn& turn, Ticket ticket);
  SessionStamp stamp_at(const Moment& now) const;
  void answer(Turn& turn, Ticket ticket, Outcome outcome);
  void answer_client(Turn& turn, RequestId id, Outcome outcome);
  void answer_from_state(Turn& turn, Ticket ticket);
  std::optional<Refused> refusal_of(const Request& request) const;
  std::optional<Refused> refusal_of_pair(const KeyValue& pair) const;
  std::optional<Refused> refusal_of_transaction(const KeyTransaction& it) const;
  std::optional<Refused> refusal_of_operation(const Operation& operation) const;
  std::optional<Refused> refusal_of_guard(const WaitingRequest& request) const;
  void answer_applied(Turn& turn);
  Outcome outcome_at_deadline(const WaitingRequest& request) const;

  // records.cpp
  // Of a transaction; the store was at revision `before`.
  void record_decision(Turn& turn, const Entry& entry, Revision before, const Decided& decided);
  void record_ask(Turn& turn, const WaitingRequest& request);
  void record_answer(Turn& turn, const WaitingRequest& request, const Outcome& outcome);

  // snapshot.cpp
  void on_install_request(Turn& turn,
                          const Message& message,
                          const InstallRequest& request,
                          SnapshotChunk&& chunk);
  void take_part(Turn& turn, SnapshotChunk&& chunk);
  void on_install_reply(Turn& turn, const Message& message, const InstallReply& reply);
  void on_state_written(Turn& turn, const StateWritten& written);
  void on_changes_written(Turn& turn, const SavedChanges& saved, const StateWritten& written);
  void on_part_written(Turn& turn, const SavedPart& part);
  void write_part(Turn& turn, SavePart part);
  void adopt_installed(Turn& turn, Incoming installed);
  void give_up_proposed(Turn& turn);
  void pursue_snapshots(Turn& turn);
  void forget_interrupted_install();
  Instant next_snapshot_check(const Moment& now) const;
  bool snapshot_is_due(const Moment& now);
  void save_changes(Turn& turn);
  void pursue_installs(Turn& turn);
  SnapshotChunk next_chunk(const NodeId& peer, Outgoing& sending);
  void send_part(Turn& turn, const NodeId& peer, Outgoing& sending);
  std::optional<Index> needed_by_followers(Instant now);
  Revision history_needed_by_followers(Instant now) const;

  // history.cpp
  void propose_transaction(Turn& turn, Ticket ticket, const TransactionRequest& it);
  // Both leave the revision out of the message if it is 0.
  Refused compacted_refusal(Revision revision) const;
  Refused future_refusal(Revision revision) const;
  Outcome read_list(const ListRequest& list) const;
  std::uint64_t history_percent() const;
  Revision history_needed_from(Instant now);
  void pursue_compaction(Turn& turn);

  // watches.cpp
  void watch(Turn& turn, Ticket ticket);
  void watch_from(Turn& turn, Ticket ticket, Revision from, Revision oldest);
  void answer_watch(Turn& turn, Ticket ticket, KeyEvents batch);
  Revision next_revision_of(Ticket watch) const;
  void pursue_watches(Turn& turn);
  static Refused no_leader_refusal();
  void update_leader_status(Turn& turn);

  // leases.cpp
  void advance_lease_clock(Instant now);
  void pursue_leases(Turn& turn);
  void renew_lease(Turn& turn, Ticket ticket, LeaseId id);
  Outcome outcome_of_renewal(LeaseId id) const;
  Outcome report_leases(LeaseId id) const;

  // members.cpp
  void pursue_changes(Turn& turn);
  void pursue_join(Turn& turn, Ticket ticket, const JoinRequest& join);
  bool is_this_server(const Member* member) const;
  void refuse_second(Turn& turn, Ticket ticket, const JoinRequest& join);
  void pursue_remove(Turn& turn, Ticket ticket, const RemoveRequest& remove);
  void pursue_promotion(Turn& turn, Ticket ticket, const PromoteRequest& promotion);
  bool is_quorum_there(Turn& turn, Ticket ticket, const Configuration& next);
  void propose_members(Turn& turn,
                       Ticket ticket,
                       Configuration next,
                       std::string_view kind,
                       const std::string& danger);
  void pursue_handover(Turn& turn);
  MembersReport members_report(Instant now) const;
  StatusReport status_report(Instant now) const;

  Identity identity;
  Digest cluster_hash = digest_of(identity.cluster.text);
  ReplicaOptions options;
  Term recovered_term;  // what was forwarded to it up to then is not remembered
  EventRecorder recorder;
  StateMachine values;
  Sessions sessions;
  SessionClock session_clock;
  Raft raft;
  Index applied;

  std::uint64_t bytes_since_snapshot = 0;
  Instant snapshot_check_due;
  std::optional<StateUnderWay> state_under_way;  // one at a time
  std::optional<Incoming> incoming;
  std::uint64_t receptions_made = 0;
  std::map<NodeId, Outgoing> outgoing;
  std::uint64_t transfers_made = 0;
  std::set<NodeId> catching_up;  // have been sent a state, and what came after it is on its way
  std::vector<StateMachine> superseded;  // by installed states; erased bit by bit

  std::map<NodeId, Incarnation> clocks_told;  // as wrong
  static constexpr std::size_t clocks_told_max = 64;

  std::optional<Index> compaction;  // under way
  RevisionTimes revision_times;

  Lessor lessor{options};

  Watches watches;
  Revision watched;  // what happened up to here has been told to those who wait
  HistoryHold history_hold;
  LeaderContact leader_status = LeaderContact::absent;
  Instant leader_lost_due;  // when absent becomes lost

  PendingRequests waiting;
  ForwardedRequests forwarded;
  Standing stand;
  Term led;  // the last term in which a leader was known
  Instant led_since;
  std::optional<Instant> leader_contact;  // the last word of any
  std::uint64_t leader_changes = 0;
};

}  // namespace graftd
