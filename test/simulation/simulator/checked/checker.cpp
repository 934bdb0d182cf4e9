#include "test/simulation/simulator/checked/checker.hpp"

#include "core/raft/progress.hpp"
#include "core/replica/base/payloads.hpp"
#include "viz/raft/sim/describe.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace graftd::sim {

Checker::Checker(const Nodes& nodes, std::size_t servers, Coverage& coverage)
    : nodes_(nodes), coverage_(coverage), views_(servers), last_position_at_start_(servers) {}

void Checker::on_start(const Node& node) {
  last_position_at_start_[node_index_of(node.id())] = node.disk().last_position();
}

void Checker::on_log_written(const Node& node, const raft::LogWrite& write) {
  for (const Entry& entry : write.entries) {
    ledger_.record_entry(entry.index, entry.term, entry.log_hash);
  }
  record_entries(write.entries);
  const bool appends = !write.entries.empty() && !write.reset;
  first_appended_[node.id()] = appends ? std::optional(write.entries.front().index) : std::nullopt;
  if (write.reset) {
    check_committed_durable(write.reset->index.next());
  }
  if (write.hard_state && write.hard_state->vote) {
    check_vote(node, write.hard_state->term, *write.hard_state->vote);
  }
  if (write.truncate_from && *write.truncate_from <= ledger_.commit_index()) {
    check_committed_durable(*write.truncate_from);
  }
}

void Checker::record_entries(const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    ledger_.store_entry(entry);
  }
}

void Checker::on_snapshot_written(const Node& node, const kv::SnapshotWrite& write) {
  if (const auto* delta = std::get_if<kv::SnapshotDelta>(&write)) {
    check_snapshot_metadata(node, delta->metadata);
  } else if (const kv::SnapshotMetadata* metadata = replacement_in(write)) {
    infer_commit_from_snapshot(node, *metadata);
    check_snapshot_metadata(node, *metadata);
  }
}

// Records the commits that a received snapshot implies. A leader can send a snapshot before its own
// log write completes, but emits its Commit event only afterward, so the receiver may be the first
// visible evidence of the commit. The entries are read from another node's log; no node has
// compacted entries beyond the reported commit index.
void Checker::infer_commit_from_snapshot(const Node& receiver,
                                         const kv::SnapshotMetadata& metadata) {
  const Index last_index = metadata.position.index;
  if (last_index <= ledger_.commit_index()) {
    return;
  }
  const auto holder = std::ranges::find_if(nodes_, [&](const auto& node) {
    return node->disk().base().index <= ledger_.commit_index() &&
           node->disk().position_at(last_index) == metadata.position &&
           node->disk().last_index() >= last_index;
  });
  require(
      holder != nodes_.end(), "the last entry of a received snapshot is in some node's log", [&] {
        return fmt::format("{} received a snapshot at {}", receiver.id().text, last_index.value);
      });
  for (Index i = ledger_.commit_index().next(); i <= last_index; i = i.next()) {
    const Position position = *(*holder)->disk().position_at(i);
    ledger_.record_commit(i, position.term, position.log_hash, receiver.disk().hard_state().term);
  }
}

// Every snapshot, whether taken locally or received, must match the committed state at its index.
void Checker::check_snapshot_metadata(const Node& node, const kv::SnapshotMetadata& metadata) {
  const Index index = metadata.position.index;
  if (index == Index{}) {
    return;  // A node has rewritten its state before it applied an entry.
  }
  require(index <= ledger_.commit_index() && ledger_.position_at(index) == metadata.position,
          "a snapshot ends with a committed entry",
          [&] { return fmt::format("{} at {}", node.id().text, index.value); });
  record_state_hash(node, index, metadata.state_hash);
  ledger_.check_configuration(index, metadata.configuration_index, metadata.configuration);
}

void Checker::record_state_hash(const Node& node, Index index, Digest hash) {
  if (!node.is_diverged) {
    ledger_.record_state_hash(index, hash);
  }
}

void Checker::on_response(const Node& node,
                          const replica::ClientResponse& response,
                          std::uint64_t last_request) {
  if (!std::holds_alternative<kv::GetResponse>(response.body) &&
      !std::holds_alternative<kv::RangeResponse>(response.body) &&
      !std::holds_alternative<kv::WatchResponse>(response.body)) {
    return;
  }
  std::map<std::uint64_t, Revision>& by_request = served_revisions_[node.id()];
  by_request.try_emplace(0);
  const Revision served = std::prev(by_request.upper_bound(response.id.value))->second;
  require(response.revisions.current >= served, "a node never goes back in time (R7)", [&] {
    return fmt::format("{} serves revision {} after {}",
                       node.id().text,
                       response.revisions.current.value,
                       served.value);
  });
  if (response.revisions.current > by_request.rbegin()->second) {
    by_request[last_request + 1] = response.revisions.current;
  }
}

void Checker::check_quota(const Node& node) {
  const kv::StatusResponse status = node.replica().status(node.now().mono);
  const kv::QuotaStatus& quota = status.quota;
  require(quota.history_bytes == 0 || quota.used_bytes() <= quota.limit_bytes,
          "the history stays within the quota",
          [&] { return fmt::format("{} uses {} bytes", node.id().text, quota.used_bytes()); });
  ledger_.record_quota(status.applied_index, quota, status.revisions.compacted);
}

// A stored snapshot stands for all committed entries up to its index.
std::optional<Position> Checker::stored_position(const Node& node, Index index) const {
  if (index.value > 0 && index <= node.disk().snapshot().position.index) {
    return ledger_.position_at(index);
  }
  return node.disk().position_at(index);
}

// Checks that the committed entries from `from` on are still on a majority of the disks, in the
// committed configuration or in a later one. A configuration takes effect when it is appended
// (thesis §4.1).
void Checker::check_committed_durable(Index from) const {
  const NodeView* committed = nullptr;
  for (const NodeView& view : views_) {
    if (view.commit_index == ledger_.commit_index() &&
        view.configuration_index <= view.commit_index) {
      committed = &view;
    }
  }
  for (Index i = from; committed != nullptr && i <= ledger_.commit_index(); i = i.next()) {
    const auto has_quorum_in = [&](const NodeView& view) {
      return view.configuration_index >= committed->configuration_index &&
             count_replicas(i, ledger_.at(i).log_hash, view.configuration) >=
                 raft::quorum_size(view.configuration.voters().size());
    };
    require(has_quorum_in(*committed) || std::ranges::any_of(views_, has_quorum_in),
            "a committed entry stays on a majority of the disks",
            [&] { return fmt::format("entry {}", i.value); });
  }
}

// Counts the voters whose disk has the entry. A voter whose disk was wiped or rolled back counts as
// having it, because that loss is not the replica's fault.
std::size_t Checker::count_replicas(Index index,
                                    Digest log_hash,
                                    const Configuration& configuration) const {
  std::size_t replicas = 0;
  for (const auto& [id, member] : configuration.members) {
    if (member.role != MemberRole::voter) {
      continue;
    }
    const Disk& disk = nodes_[node_index_of(id)]->disk();
    const std::optional<Position> position = stored_position(*nodes_[node_index_of(id)], index);
    if ((position && position->log_hash == log_hash) || disk.storage_id() != member.storage_id ||
        disk.is_rolled_back(member)) {
      ++replicas;
    }
  }
  return replicas;
}

// Returns true if a majority of the voters in any node's configuration has stored the entry.
bool Checker::is_on_majority(Index index, Digest log_hash) const {
  return std::ranges::any_of(views_, [&](const NodeView& view) {
    const std::size_t voters = view.configuration.voters().size();
    return voters > 0 &&
           count_replicas(index, log_hash, view.configuration) >= raft::quorum_size(voters);
  });
}

void Checker::on_events(const Node& node, const std::vector<event::Event>& events) {
  NodeView& view = views_[node_index_of(node.id())];
  for (const event::Event& event : events) {
    coverage_.add(Counter::events);
    check_envelope(node, view, event);
    std::visit([&](const auto& body) { check_event(node, view, event, body); }, event.body);
  }
}

// Checks the header fields that every event has, and resets `view` for a new incarnation.
void Checker::check_envelope(const Node& node, NodeView& view, const event::Event& event) {
  const auto detail = [&] {
    return fmt::format("{} event {} after {}", node.id().text, event.seq, view.seq);
  };
  const StorageId storage_id = node.disk().storage_id();
  if (event.incarnation != view.incarnation || storage_id != view.storage_id) {
    require(storage_id != view.storage_id || event.incarnation > view.incarnation,
            "incarnations increase",
            detail);
    view = {.storage_id = storage_id, .incarnation = event.incarnation};
  }
  // Events queue up while the disk is busy, and those beyond a limit are dropped. A TraceGap event
  // then reports their sequence numbers.
  const auto* gap = std::get_if<event::TraceGap>(&event.body);
  const bool is_reported_gap = gap != nullptr && gap->from == view.seq + 1 && gap->to > view.seq;
  const std::uint64_t last_seq = is_reported_gap ? gap->to : view.seq;
  require(event.seq == last_seq + 1, "event sequence numbers have no unreported gap", detail);
  require(event.hlc > view.hlc, "the hybrid logical clock increases", detail);
  require(event.term >= view.term, "the term never decreases", detail);
  require(event.term <= node.disk().hard_state().term,
          "an event is emitted only after its term is durable",
          detail);
  view.seq = event.seq;
  view.hlc = event.hlc;
  view.term = event.term;
}

void Checker::on_send(const Node& node, const raft::Message& message) {
  coverage_.add(Counter::messages);
  std::visit([&](const auto& body) { check_message(node, message, body); }, message.body);
}

// Checks that `node` is the only observed leader of `term`, and that its vote for itself is
// durable.
void Checker::check_leader(const Node& node, Term term) {
  const auto [found, inserted] = leaders_.try_emplace(term, node.id());
  require(found->second == node.id(), "election safety", [&, &first = found->second] {
    return fmt::format("term {} has the leaders {} and {}", term.value, first.text, node.id().text);
  });
  const raft::HardState& stored = node.disk().hard_state();
  require(stored.term > term || (stored.term == term && stored.vote == node.id()),
          "a leader's own vote is on its disk",
          [&] { return fmt::format("{} in term {}", node.id().text, term.value); });
}

void Checker::check_vote(const Node& node, Term term, const NodeId& candidate) {
  const Voter voter{node.disk().storage_id(), node.disk().lost_incarnation()};
  const auto [found, inserted] = votes_.try_emplace(std::pair(voter, term), candidate);
  require(found->second == candidate,
          "a node votes for at most one candidate per term",
          [&, &first = found->second] {
            return fmt::format("{} voted for {} and for {} in term {}",
                               node.id().text,
                               first.text,
                               candidate.text,
                               term.value);
          });
}

void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::AppendRequest& request) {
  check_leader(node, message.term);
  const auto record_sent = [&](Index index, Term term) {
    const auto [found, inserted] =
        sent_entries_.try_emplace(entry_key(message.term, index), term.value);
    require(found->second == term.value, "leader append-only", [&] {
      return fmt::format("{} changed its entry {}", node.id().text, index.value);
    });
  };
  record_sent(request.prev_index, request.prev_term);
  for (const Entry& entry : request.entries) {
    record_sent(entry.index, entry.term);
  }
}

void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::WriteInProgress& notice) {
  std::uint64_t& echoed = echoed_rounds_[{node.id(), message.term}];
  echoed = std::max(echoed, notice.round);
}

// A reply that acknowledges an entry of the write that has just ended has waited for that write, so
// an earlier message must have echoed its round. A rolled-back node confirms nothing.
void Checker::check_round(const Node& node,
                          const raft::Message& message,
                          const raft::AppendReply& reply) {
  const std::optional<Index> first = first_appended_[node.id()];
  const bool has_waited =
      node.is_reporting_write() && reply.accepted && first && reply.match >= *first;
  std::uint64_t& echoed = echoed_rounds_[{node.id(), message.term}];
  require(!has_waited || reply.round <= echoed || reply.lost_incarnation != Incarnation{},
          "confirming leadership waits for no fsync (R12)",
          [&] { return describe(message); });
  echoed = std::max(echoed, reply.round);
}

// An acknowledged entry must be durable and must match the leader's. The entry is not checked if a
// later term was persisted in the same batch: that term's leader had a quorum, and may have
// replaced the entry.
void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::AppendReply& reply) {
  check_round(node, message, reply);
  if (!reply.accepted || reply.match.value == 0) {
    return;
  }
  const raft::HardState& stored = node.disk().hard_state();
  const auto detail = [&] { return describe(message); };
  require(
      stored.term >= message.term, "the term is durable before an append is acknowledged", detail);
  if (stored.term > message.term) {
    return;
  }
  const std::optional<Position> position = stored_position(node, reply.match);
  require(position.has_value(), "entries are durable before they are acknowledged", detail);
  // A reply to a forged request may acknowledge a committed entry, which every real leader has. The
  // node can send that reply before it emits the Commit event, so in a term without a real leader
  // it is enough that a majority has the entry.
  const bool is_committed =
      reply.match <= ledger_.commit_index()
          ? ledger_.position_at(reply.match) == *position
          : !leaders_.contains(message.term) && is_on_majority(reply.match, position->log_hash);
  const auto sent = sent_entries_.find(entry_key(message.term, reply.match));
  require(is_committed || (sent != sent_entries_.end() && sent->second == position->term.value),
          "an acknowledged entry matches the leader's entry (C6)",
          detail);
}

void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::InstallSnapshotRequest& request) {
  check_leader(node, message.term);
  coverage_.add(Counter::snapshot_chunks_sent);
  // A leader can send a snapshot before it emits the corresponding Commit event, which waits for
  // its own log write. Such a snapshot is checked when the receiver stores it.
  if (request.position.index > ledger_.commit_index()) {
    return;
  }
  require(ledger_.position_at(request.position.index) == request.position,
          "a snapshot that is sent contains only committed entries",
          [&] { return describe(message); });
  if (request.done) {
    check_snapshot_metadata(
        node,
        *std::get<replica::ChunkPayload>(replica::decode_payload(message.body).value()).metadata);
  }
}

void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::InstallSnapshotReply& reply) {
  if (reply.match.value == 0 || node.disk().hard_state().term > message.term) {
    return;
  }
  const std::optional<Position> position = stored_position(node, reply.match);
  const bool is_known_committed =
      reply.match <= ledger_.commit_index();  // The Commit event may be emitted later.
  require(
      position.has_value() && (!is_known_committed || position == ledger_.position_at(reply.match)),
      "a snapshot is durable before it is acknowledged",
      [&] { return describe(message); });
}

void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::VoteRequest& request) {
  if (request.pre_vote) {
    return;
  }
  check_vote(node, message.term, node.id());
  const raft::HardState& stored = node.disk().hard_state();
  require(stored.term > message.term || (stored.term == message.term && stored.vote == node.id()),
          "a candidate's own vote is on its disk",
          [&] { return describe(message); });
}

void Checker::check_message(const Node& node,
                            const raft::Message& message,
                            const raft::VoteReply& reply) {
  if (reply.pre_vote || !reply.granted) {
    return;
  }
  check_vote(node, message.term, message.to);
  granted_votes_[{message.term, node.id()}] = message.to;
  const raft::HardState& stored = node.disk().hard_state();
  require(stored.term > message.term || (stored.term == message.term && stored.vote == message.to),
          "a vote is durable before it is sent (V1)",
          [&] { return describe(message); });
}

}  // namespace graftd::sim
