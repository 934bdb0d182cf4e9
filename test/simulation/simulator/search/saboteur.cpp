#include "test/simulation/simulator/search/saboteur.hpp"

#include "core/raft/progress.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

namespace graftd::sim {
namespace {

constexpr Duration scrub_interval = std::chrono::milliseconds(200);
// A removal or a wipe is over, or has timed out, after this long.
constexpr Duration loss_duration = std::chrono::seconds(8);

// Faults do not respect const.
kv::StateMachine& store_of(const Node& node) {
  return const_cast<kv::StateMachine&>(node.replica().store());
}

std::vector<kv::Value*> stored_values(const Node& node) {
  std::vector<kv::Value*> values;
  const auto add = [&](const kv::Value& value) {
    if (!value.empty()) {
      values.push_back(const_cast<kv::Value*>(&value));
    }
  };
  const kv::StateMachine& store = store_of(node);
  for (auto cursor = store.keys().first(); cursor.item() != nullptr; cursor.advance()) {
    add(cursor.item()->versioned.value);
  }
  for (const kv::KeyChange& change : store.history().changes()) {
    if (change.old_value && change.revision > store.revisions().compacted) {
      add(change.old_value->value);
    }
  }
  return values;
}

}  // namespace

Saboteur::Saboteur(CheckedCluster& cluster)
    : cluster_(cluster), rng_(cluster.plan.seed * 0x2545f4914f6cdd1dU + 43) {
  cluster.event_handler = std::bind_front(&Saboteur::on_event, this);
  cluster.message_filter = std::bind_front(&Saboteur::filter_message, this);
  cluster.response_filter = std::bind_front(&Saboteur::filter_response, this);
}

void Saboteur::start(bool causes_damage) {
  causes_damage_ = causes_damage;
  poll();
}

bool Saboteur::admits(FaultKind fault) {
  if (fault != FaultKind::duplicate_id && fault != FaultKind::remove_member &&
      fault != FaultKind::wipe_member && fault != FaultKind::disk_corruption &&
      fault != FaultKind::disk_rollback) {
    return true;
  }
  if (victim_ != nullptr) {
    return false;
  }
  next_damage_ = cluster_.scheduler.now() + loss_duration;
  return true;
}

void Saboteur::poll() {
  cluster_.scheduler.after(scrub_interval, [this] { poll(); });
  disks_.poll(causes_damage_);
  for (const auto& node : cluster_.nodes) {
    if (!node->running() || node->paused() ||
        !const_cast<replica::Replica&>(node->replica()).scrub(rng_.skewed(200, 100'000)) ||
        !has_damaged(*node)) {
      continue;
    }
    node->step(replica::ScrubFinished{node->now().wall});
    if (node->running() && node->replica().condition() == Condition::excluded) {
      node->crash("killed");  // The advice of that message.
    }
  }
  if (victim_ != nullptr && victim_->running() && is_repaired(*victim_)) {
    cluster_.trace("# the damage is gone");
    victim_ = nullptr;
    next_damage_ = cluster_.scheduler.now() + rng_.duration({}, std::chrono::seconds(3));
  }
  if (causes_damage_ && victim_ == nullptr && cluster_.scheduler.now() >= next_damage_) {
    const auto leader = cluster_.checker.last_leader();
    Node& node =
        *cluster_
             .nodes[leader && rng_.chance(400'000) ? *leader : rng_.below(cluster_.nodes.size())];
    if (node.running() && !node.paused() && node.replica().has_recovered() && is_minority(node)) {
      damage(node);
    }
  }
}

bool Saboteur::has_damaged(const Node& node) const {
  return past_victims_.contains(node.id()) || disks_.has_damaged(node);
}

bool Saboteur::is_minority(const Node& node) const {
  const Configuration& configuration = node.configuration();
  const std::vector<NodeId> voters = configuration.voters();
  return voters.size() >= 3 && configuration.contains(node.id()) &&
         node.replica().configuration_is_committed() &&
         std::ranges::all_of(voters, [&](const NodeId& voter) {
           const Node& other = *cluster_.nodes[node_index_of(voter)];
           const Member& member = *configuration.find(voter);
           return other.disk().configuration().configuration == configuration &&
                  other.disk().storage_id() == member.storage_id &&
                  !other.disk().is_rolled_back(member) &&
                  (!other.running() || other.replica().condition() <= Condition::degraded);
         });
}

void Saboteur::damage(Node& node) {
  const kv::StatusResponse status = node.replica().status(node.now().mono);
  const std::vector<kv::Value*> values = stored_values(node);
  if (values.empty() || status.applied_index != status.commit_index) {
    return;
  }
  victim_ = &node;
  past_victims_.insert(node.id());
  const std::uint64_t kind = rng_.below(4);
  cluster_.trace(fmt::format("# damage of kind {} on {}", kind, node.id().text));
  kv::Value& value = *rng_.pick(values);
  if (kind <= 1) {
    // The last entry has put one key too many.
    const Digest before = store_of(node).digest();
    store_of(node).apply(status.applied_index, kv::encode_command(kv::Put{{{"!bug", "x"}}}));
    node.is_diverged = store_of(node).digest() != before;
    if (!node.is_diverged) {
      store_of(node).quota().alarms() = status.quota.alarms;  // The quota has rejected it.
    }
    diverged_after_ = status.applied_index;
  } else if (kind == 2) {
    node.is_state_unreadable = true;
    node.crash("killed");
  } else if (value.is_loaded()) {
    value = value.view();  // The Disk model shares the original.
    *const_cast<char*>(value.view().data()) ^= 1;
  }
}

bool Saboteur::is_repaired(Node& node) {
  if (std::ranges::any_of(later_hashes_, [&](const auto& state) {
        return cluster_.checker.ledger().has_state_hash(state.first, state.second);
      })) {
    node.is_diverged = false;
    later_hashes_.clear();
    outvoted_after_.reset();
    knows_dispute_ = false;
  }
  const IntegrityStatus status = node.replica().status(node.now().mono).integrity;
  return !node.is_diverged && !node.is_state_unreadable && status.condition == Condition::intact &&
         !status.incident.is_open() &&
         std::ranges::all_of(stored_values(node), &kv::Value::is_intact);
}

// A voter that needs a snapshot has no state of its own with which it could decide.
bool Saboteur::is_undecidable() const {
  const Node& leader = *cluster_.nodes[cluster_.checker.last_leader().value()];
  if (!leader.running() ||
      leader.replica().status(leader.now().mono).integrity.disputed_with.empty()) {
    return false;
  }
  const std::vector<NodeId> voters = leader.configuration().voters();
  const auto witnesses = std::ranges::count_if(voters, [&](const NodeId& voter) {
    const Node& node = *cluster_.nodes[node_index_of(voter)];
    return &node != victim_ && cluster_.checker.stored_position(node, leader.disk().base().index) ==
                                   leader.disk().base();
  });
  return static_cast<std::size_t>(witnesses) < raft::quorum_size(voters.size());
}

void Saboteur::await_repair() {
  const Duration deadline = cluster_.scheduler.now() + std::chrono::minutes(10);
  while (const Node* damaged = victim_ != nullptr ? victim_ : disks_.find_unrepaired()) {
    require(cluster_.scheduler.now() < deadline, "liveness: damage is found and repaired", [&] {
      return damaged->id().text;
    });
    if (Node* node = cluster_.random_running_node()) {  // An entry shows the state of each node.
      cluster_.requests.submit(*node,
                               kv::AlarmRequest{{kv::AlarmType::corrupt, 1}, false},
                               scrub_interval,
                               [](const auto&) {});
    }
    cluster_.scheduler.run_until(cluster_.scheduler.now() + std::chrono::seconds(1));
    if (victim_ != nullptr && victim_->is_diverged && !victim_->is_state_unreadable &&
        is_undecidable()) {
      cluster_.coverage.add(Counter::undecidable_disputes);
      victim_->is_state_unreadable = true;  // The operator follows dispute_advice.
      victim_->crash("killed");
    }
  }
}

void Saboteur::on_event(Node& node, const event::Event& event) {
  if (const auto* applied = std::get_if<event::Apply>(&event.body);
      applied != nullptr && node.is_diverged && applied->last > diverged_after_) {
    later_hashes_[applied->last] = applied->state_hash;
  }
  const auto detail = [&] { return node.id().text; };
  require(!node.running() || !store_of(node).has_corrupt_alarm(),
          "a minority raises no CORRUPT alarm",
          detail);
  const auto* line = std::get_if<event::LogLine>(&event.body);
  if (line == nullptr || line->module != "integrity") {
    return;
  }
  cluster_.trace("# " + node.id().text + ": " + line->message);
  const bool is_outvoted = line->message == "state differs from the majority";
  require(is_outvoted                                           ? node.is_diverged
          : line->message.starts_with("members have different") ? !past_victims_.empty()
                                                                : has_damaged(node),
          "an intact node raises no alarm",
          [&] { return node.id().text + ": " + line->message; });
  if (node.is_diverged && line->message.starts_with("members have different")) {
    knows_dispute_ = true;
  }
  if (is_outvoted) {
    outvoted_after_ = cluster_.requests.last_request_id();
    cluster_.coverage.add(Counter::outvoted_states);
  }
  cluster_.coverage.add(Counter::repairs, line->message == "repaired this member" ? 1 : 0);
}

// Without enough other voters, a leader cannot know that it is wrong, and the receiver is needed
// for the quorum. That spreads the state by design, so the chunk is lost instead.
bool Saboteur::filter_message(Node& node, const raft::Message& message) {
  const auto* chunk = std::get_if<raft::InstallSnapshotRequest>(&message.body);
  if (chunk == nullptr) {
    return !node.is_diverged || !std::holds_alternative<raft::ForwardReply>(message.body);
  }
  const std::pair transfer(message.term, chunk->transfer_id);
  if (!node.is_diverged) {
    intact_transfers_.insert(transfer);
  }
  if (intact_transfers_.contains(transfer) || !chunk->done ||
      chunk->position.index < diverged_after_ || store_of(node).find("!bug") == nullptr) {
    return true;
  }
  require(!knows_dispute_ || withheld_snapshots_.contains(chunk->position.index),
          "a disputed node completes no snapshot, even after a restart",
          [&] { return node.id().text; });
  withheld_snapshots_.insert(chunk->position.index);
  cluster_.coverage.add(Counter::unconfirmed_snapshots);
  return false;
}

void Saboteur::filter_response(Node& node, replica::ClientResponse& response) {
  kv::Response& body = response.body;
  if (!node.is_diverged || std::holds_alternative<kv::StatusResponse>(body) ||
      std::holds_alternative<kv::MembersResponse>(body) ||
      std::holds_alternative<kv::UnknownOutcome>(body)) {
    return;
  }
  const bool is_change = response.is_write || std::holds_alternative<kv::AppliedResponse>(body);
  require(!outvoted_after_ || response.id.value <= *outvoted_after_ ||
              std::holds_alternative<kv::Error>(body) || is_change != response.is_write ||
              store_of(node).find("!bug") == nullptr,
          "an outvoted node serves nothing, even after a restart",
          [&] { return node.id().text; });
  body = is_change ? kv::Response(kv::UnknownOutcome{"withheld"})
                   : kv::Error{kv::ErrorCode::unavailable, "withheld"};
}

}  // namespace graftd::sim
