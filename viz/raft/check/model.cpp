#include "viz/raft/check/model.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace graftd::viz::check {
namespace {

constexpr std::uint64_t compact_every = 64;
// Maximum number of peers whose votes or acknowledgments are recorded per node.
constexpr std::size_t peers_max = 256;

// Returns true if `event` is a start whose data directory records a different previous incarnation
// than the last one seen. Either the directory is an older copy that has lost votes or entries,
// which the other members detect too (core/raft/rollback_records.hpp), or the previous start may
// have used such a copy and none of its events arrived.
bool missed_last_incarnation(const NodeModel& node, const Event& event) {
  const auto* start = std::get_if<Start>(&event.body);
  return node.seq != 0 && start != nullptr && start->previous_incarnation != 0 &&
         start->previous_incarnation != node.incarnation;
}

}  // namespace

void Model::invalidate(const Event& event) {
  NodeModel& node = find_or_add_node(event);
  const bool is_new = node.seq == 0;
  const bool is_start = std::holds_alternative<Start>(event.body);
  if (is_new || event.duplicate_incarnation || event.incarnation != node.incarnation) {
    begin_incarnation(node, event);
  } else if (event.lost_before > 0) {
    static_cast<RecentState&>(node) = {};
  } else {
    node.previous.reset();
    advance_term(node, event.term);
    return;
  }
  // Earlier messages of this term may be among the lost events, unless the node has just started
  // and so has received none.
  node.received = ReceivedInTerm(event.term, is_start);
}

void Model::advance_term(NodeModel& node, std::uint64_t term) {
  if (term > node.received.term) {
    node.received = ReceivedInTerm(term, /*is_complete=*/true);
  }
}

bool Model::is_stale_storage(const Event& event) const {
  const NodeModel* node = find(event.node);
  return node != nullptr && event.incarnation != node->incarnation &&
         missed_last_incarnation(*node, event);
}

// Resets `node` for a new incarnation. The old state is kept in `previous` only if `event` is the
// `node.start`, because no other event shows whether the node still has the same data directory.
void Model::begin_incarnation(NodeModel& node, const Event& event) {
  NodeModel next;
  next.name = node.name;
  next.ordinal = node.ordinal;
  next.incarnation = event.incarnation;
  next.storage_ids = std::move(node.storage_ids);
  const auto* start = std::get_if<Start>(&event.body);
  const bool rolled_back = missed_last_incarnation(node, event);
  if (node.seq != 0 && start != nullptr && !event.duplicate_incarnation && !rolled_back) {
    next.previous = PreviousIncarnation{
        .last_event_id = fmt::format("{}/{}/{}", node.name, node.incarnation, node.seq),
        .storage_id = node.storage_id,
        .term = node.term,
        .durable = node.durable,
        .hard_state = node.hard_state,
        .committed = node.committed,
    };
  }
  std::uint64_t& storage_id = next.storage_ids[event.incarnation];
  storage_id =
      start == nullptr || event.duplicate_incarnation || rolled_back ? 0 : start->storage_id;
  while (next.storage_ids.size() > incarnations_max) {
    next.storage_ids.erase(next.storage_ids.begin());
  }
  node = std::move(next);
}

void Model::record_entries(const Event& event) {
  conflicts_.clear();
  const EventRef ref = make_ref(event);
  if (const auto* append = std::get_if<Append>(&event.body)) {
    std::uint64_t prev_log_hash = append->prev_log_hash;
    std::uint64_t index = append->first;
    for (const EntryId& entry : append->entries) {
      if (entry.index != index) {
        break;  // The indexes are not consecutive, which LogMatching reports.
      }
      ++index;
      record_entry(entry, prev_log_hash, ref);
      prev_log_hash = entry.log_hash;
    }
  } else if (const auto* persist = std::get_if<Persist>(&event.body)) {
    record_entry(persist->last_entry, std::nullopt, ref);
  } else if (const auto* role = std::get_if<RoleChange>(&event.body)) {
    record_entry(role->last_entry, std::nullopt, ref);
  } else if (const auto* start = std::get_if<Start>(&event.body)) {
    record_entry(start->last_entry, std::nullopt, ref);
    if (start->snapshot) {
      record_commit(*start->snapshot, ref);
    }
  } else if (const auto* commit = std::get_if<Commit>(&event.body)) {
    record_entry(commit->to, std::nullopt, ref);
    record_commit(commit->to, ref);
  } else if (const auto* apply = std::get_if<Apply>(&event.body)) {
    for (std::size_t i = 0; i < apply->log_hashes.size(); ++i) {
      record_commit({apply->first + i, 0, apply->log_hashes[i]}, ref);
    }
    record_state(apply->last, apply->state_hash, ref);
  } else if (const auto* stat = std::get_if<Stat>(&event.body)) {
    if (stat->state_hash) {
      record_state(stat->applied.value_or(0), *stat->state_hash, ref);
    }
  } else if (const auto* snapshot = std::get_if<Snapshot>(&event.body)) {
    record_commit(snapshot->last_entry, ref);
    if (snapshot->state_hash) {
      record_state(snapshot->last_entry.index, *snapshot->state_hash, ref);
    }
  }
}

void Model::record_entry(const EntryId& entry,
                         std::optional<std::uint64_t> prev_log_hash,
                         EventRef ref) {
  if (const auto other = entries_.add(entry, prev_log_hash, ref)) {
    conflicts_.push_back({Conflict::Kind::entry, entry.index, other->ref});
  }
}

void Model::record_commit(const EntryId& entry, EventRef ref) {
  if (const auto other = entries_.record_commit(entry, ref)) {
    conflicts_.push_back({Conflict::Kind::committed, entry.index, other->ref});
  }
}

void Model::record_state(std::uint64_t index, std::uint64_t state_hash, EventRef ref) {
  if (const auto other = entries_.record_state(index, state_hash, ref)) {
    conflicts_.push_back({Conflict::Kind::state, index, other->ref});
  }
}

void Model::apply(const Event& event) {
  NodeModel& node = find_or_add_node(event);
  node.seq = event.seq;
  node.hlc = event.hlc;
  latest_hlc_ = std::max(latest_hlc_, event.hlc);
  node.term = std::max(node.term, event.term);
  node.truncated_config.reset();
  if (event.implies_full_trace) {
    node.full_trace = true;
  } else if (event.type == "log" && event.module == "trace") {
    node.full_trace = false;  // The node has lowered `-trace auto`.
  }
  std::visit([&](const auto& body) { update(node, event, body); }, event.body);
}

void Model::update(NodeModel& node, const Event& event, const Start& start) {
  node.full_trace = start.full_trace;
  node.storage_id = node.storage_ids[event.incarnation];
  if (node.previous && start.storage_id != 0 && node.previous->storage_id == start.storage_id) {
    node.committed = node.previous->committed;
  }
  node.role = "follower";
  node.last_entry = start.last_entry;
  node.durable = start.last_entry;
  node.hard_state = HardState{start.term, start.voted_for};
  if (!start.voters.empty() || start.last_entry.index == 0) {
    node.configurations.push_back({start.config_index, start.voters});
  }
  if (start.snapshot) {
    node.commit = start.snapshot->index;
    node.applied = start.snapshot->index;
  }
}

void Model::update(NodeModel& node, const Event&, const Stat& stat) {
  node.applied = std::max(node.applied.value_or(0), stat.applied.value_or(0));
  ++applies_;
  if (applies_ % compact_every == 0) {
    compact();
  }
}

void Model::update(NodeModel& node, const Event&, const RoleChange& role) {
  node.role = role.to;
  node.last_entry = role.last_entry;
}

void Model::update(NodeModel& node, const Event&, const HardState& state) {
  node.hard_state = state;
}

void Model::update(NodeModel& node, const Event&, const Append& append) {
  node.last_entry.reset();
  if (append.complete) {
    node.last_entry = append.entries.back();
  }
}

void Model::update(NodeModel& node, const Event& event, const Truncate& truncate) {
  const EntryId last_entry{
      truncate.from - std::min<std::uint64_t>(truncate.from, 1), 0, truncate.new_log_hash};
  node.last_entry = last_entry;
  if (node.durable && node.durable->index > last_entry.index) {
    node.durable = last_entry;
  }
  // The first known configuration cannot be rolled back, because there is none to return to.
  if (node.configurations.size() > 1 && node.configurations.back().index >= truncate.from) {
    node.truncated_config = TruncatedConfig{truncate.from, event_id(event)};
  }
}

void Model::update(NodeModel& node, const Event&, const Persist& persist) {
  node.last_entry = persist.last_entry;
  node.durable = persist.last_entry;
}

void Model::update(NodeModel& node, const Event& event, const Commit& commit) {
  node.commit = commit.to.index;
  node.committed = commit.to;
  if (commit.by_quorum) {
    node.role = "leader";
    node.last_commit_term = event.term;
  } else if (commit.by_leader && node.role.empty()) {
    node.role = "follower";
  }
}

void Model::update(NodeModel& node, const Event&, const Apply& batch) {
  node.applied = batch.last;
  ++applies_;
  if (applies_ % compact_every == 0) {
    compact();
  }
}

void Model::update(NodeModel& node, const Event&, const ConfigChange& change) {
  if (change.phase == ConfigChange::Phase::appended) {
    node.configurations.push_back({change.index, change.voters});
  } else if (change.phase == ConfigChange::Phase::rolled_back) {
    while (!node.configurations.empty() && node.configurations.back().index >= change.index) {
      node.configurations.pop_back();
    }
    if (node.configurations.empty()) {
      node.configurations.push_back({0, change.voters});
    }
  } else if (change.phase == ConfigChange::Phase::committed) {
    std::erase_if(node.configurations, [&](const auto& old) { return old.index < change.index; });
    // A committed configuration is normally the last one in the log. A snapshot's configuration may
    // be followed by others if the log suffix was kept.
    if (node.configurations.empty() && !(change.kind == "snapshot" && node.kept_suffix)) {
      node.configurations.push_back({change.index, change.voters});
    }
  }
  // A correct log needs at most two: the committed configuration and a pending one.
  constexpr std::size_t configurations_max = 64;
  if (node.configurations.size() > configurations_max) {
    node.configurations.erase(node.configurations.begin());
  }
}

// Records a received message, unless it belongs to a different term. Event::term is the node's term
// before it processed the message, so an AppendEntries may start a new term here.
void Model::update(NodeModel& node, const Event&, const MessageEvent& message) {
  using Kind = MessageEvent::Kind;
  if (message.received && message.kind == Kind::append) {
    advance_term(node, message.term);
  }
  ReceivedInTerm& received = node.received;
  if (!message.received || message.term != received.term) {
    return;
  }
  if (message.kind == Kind::vote_reply && message.granted && !message.pre_vote &&
      received.votes.size() < peers_max) {
    received.votes.insert(message.peer);
  } else if (message.kind == Kind::append_reply && message.accepted &&
             received.acknowledged.size() < peers_max) {
    std::uint64_t& match = received.acknowledged[message.peer];
    match = std::max(match, message.match);
  } else if (message.kind == Kind::append &&
             // Committed entries are identical on all nodes, so they match without a comparison.
             (message.result == "ok" ||
              (message.result == "mismatch" && message.prev_index < node.commit.value_or(0)))) {
    received.matched =
        std::max(received.matched.value_or(0), message.prev_index + message.entry_count);
  }
}

void Model::update(NodeModel& node, const Event&, const Snapshot& snapshot) {
  if (!snapshot.installed) {
    return;
  }
  if (snapshot.last_entry.index >= node.commit.value_or(0)) {  // A repair can be older.
    node.committed = snapshot.last_entry;  // The `commit` event that follows updates node.commit.
  }
  if (node.applied) {
    node.applied = std::max(*node.applied, snapshot.last_entry.index);
  }
  node.kept_suffix = snapshot.kept_suffix;
  if (!snapshot.kept_suffix) {
    node.last_entry = snapshot.last_entry;
    node.durable = snapshot.last_entry;
    node.configurations.clear();  // A `config.change` event reports the snapshot's configuration.
  }
}

NodeModel& Model::find_or_add_node(const Event& event) {
  const auto [found, added] = nodes_.try_emplace(event.node);
  if (added) {
    found->second.name = event.node;
    found->second.ordinal = static_cast<std::uint32_t>(names_.size());
    names_.push_back(event.node);
  }
  return found->second;
}

const NodeModel* Model::find(const std::string& node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

EventRef Model::make_ref(const Event& event) {
  return {
      find_or_add_node(event).ordinal, static_cast<std::uint32_t>(event.incarnation), event.seq};
}

std::string Model::event_id_of(const EventRef& ref) const {
  if (ref.seq == 0 || ref.node >= names_.size()) {
    return {};
  }
  return fmt::format("{}/{}/{}", names_[ref.node], ref.incarnation, ref.seq);
}

std::uint64_t Model::storage_id_of(const std::string& name,
                                   std::uint64_t incarnation,
                                   std::uint64_t from) const {
  const NodeModel* node = find(name);
  if (node == nullptr) {
    return 0;
  }
  const auto last = node->storage_ids.upper_bound(incarnation);
  const auto first = node->storage_ids.lower_bound(from);
  const bool all_known =
      std::all_of(first, last, [](const auto& item) { return item.second != 0; });
  return all_known && node->storage_ids.contains(incarnation) ? std::prev(last)->second : 0;
}

void Model::compact() {
  std::optional<std::uint64_t> lowest;
  for (const auto& [name, node] : nodes_) {
    if (node.hlc.us + liveness_window_us < latest_hlc_.us || node.role.empty()) {
      continue;
    }
    if (!node.applied) {
      return;
    }
    lowest = std::min(lowest.value_or(*node.applied), *node.applied);
  }
  if (lowest && *lowest > entries_.base() + 2 * compaction_margin) {
    entries_.compact(*lowest - compaction_margin);
  }
}

}  // namespace graftd::viz::check
