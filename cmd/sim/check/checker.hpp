#pragma once

#include "cmd/sim/check/trace_hash.hpp"
#include "cmd/sim/coverage.hpp"
#include "cmd/sim/node.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

namespace graftd::sim {

using Nodes = std::vector<std::unique_ptr<Node>>;

// "n3" or "node3" -> 3.
std::size_t node_index_of(const NodeId& id);

// Watches a cluster from the outside, through the messages that leave, the disks and the events,
// and throws Broken at the first thing that Raft does not allow.
class Checker {
 public:
  // `nodes` may still be filled.
  Checker(const Nodes& nodes, std::size_t servers, Coverage& coverage);

  // Before it does: what it tells of it may come after its first write.
  void on_start(const Node& node);
  void on_send(const Node& node, const raft::Message& message);
  void on_log_written(const Node& node, const raft::LogWrite& write);
  void on_snapshot_written(const Node& node, const kv::SnapshotWrite& write);
  // Entries that are on disks before anything is written.
  void record_entries(const std::vector<Entry>& entries);

  // On its disk, in the log or in the state that took its place.
  std::optional<Position> stored_position(const Node& node, Index index) const;
  void on_events(const Node& node, const std::vector<event::Event>& events);

  const Ledger& ledger() const { return ledger_; }

  // Who has led each term.
  const std::map<Term, NodeId>& leaders() const { return leaders_; }

  // Who became leader last, as far as it was told.
  std::optional<std::size_t> last_leader() const { return last_leader_; }

 private:
  // What one server has told in this incarnation.
  struct NodeView {
    StorageId storage_id;
    Incarnation incarnation;
    std::uint64_t seq = 0;
    Hlc hlc;
    Term term;
    bool is_leader = false;
    Index commit_index;
    Index applied_index;
    Term last_commit_term;  // the last term of its own in which it committed by counting
    Configuration configuration;
    Index configuration_index;
  };

  // checker_messages.cpp
  void check_leader(const Node& node, Term term);
  void check_vote(const Node& node, Term term, const NodeId& candidate);
  void check_message(const Node& node,
                     const raft::Message& message,
                     const raft::AppendRequest& request);
  void check_message(const Node& node,
                     const raft::Message& message,
                     const raft::AppendReply& reply);
  void check_message(const Node& node,
                     const raft::Message& message,
                     const raft::InstallSnapshotRequest& request);
  void check_message(const Node& node,
                     const raft::Message& message,
                     const raft::InstallSnapshotReply& reply);
  void check_message(const Node& node,
                     const raft::Message& message,
                     const raft::VoteRequest& request);
  void check_message(const Node& node, const raft::Message& message, const raft::VoteReply& reply);

  template <class Body>
  void check_message(const Node&, const raft::Message&, const Body&) {}

  // checker.cpp
  void check_snapshot_metadata(const Node& node, const kv::SnapshotMetadata& metadata);
  void infer_commit_from_snapshot(const Node& receiver, const kv::SnapshotMetadata& metadata);
  void check_envelope(const Node& node, NodeView& view, const event::Event& event);
  void check_committed_durable(Index from) const;
  std::size_t count_replicas(Index index,
                             Digest log_hash,
                             const Configuration& configuration) const;
  bool is_on_majority(Index index, Digest log_hash) const;

  // checker_events.cpp
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::NodeStart& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::TermChange& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::RoleChange& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::Vote& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::QuorumCheck& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::LeadershipTransfer& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::LogAppend& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::LogTruncate& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::LogCompact& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::SnapshotEnd& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::SnapshotInstall& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::Commit& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::Apply& body);
  void check_event(const Node& node,
                   NodeView& view,
                   const event::Event& event,
                   const event::ConfigurationChange& body);

  template <class Body>
  void check_event(const Node&, NodeView&, const event::Event&, const Body&) {}

  void check_election(const Node& node,
                      const NodeView& view,
                      Term term,
                      const event::RoleChange& change);
  void check_new_configuration(const NodeView& view,
                               const event::ConfigurationChange& change) const;

  const Nodes& nodes_;
  Coverage& coverage_;
  Ledger ledger_;
  std::vector<NodeView> views_;
  std::vector<Position> last_position_at_start_;
  std::map<Term, NodeId> leaders_;
  // A wiped directory is another voter, and so is one that was put back, with the start that it
  // forgot.
  using Voter = std::pair<StorageId, Incarnation>;
  std::map<std::pair<Voter, Term>, NodeId> votes_;
  // (term, voter) -> candidate, of answers that left.
  std::map<std::pair<Term, NodeId>, NodeId> granted_votes_;
  // (term, index) -> term of the entry there, in the log that the leader of the term has sent.
  std::unordered_map<std::uint64_t, std::uint64_t> sent_entries_;
  std::optional<std::size_t> last_leader_;
};

}  // namespace graftd::sim
