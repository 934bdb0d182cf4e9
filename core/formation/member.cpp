// The rules for a member: a node whose replica runs, or whose store has a log of its cluster.
#include "core/formation/formation.hpp"

#include <algorithm>
#include <functional>
#include <tuple>

namespace graftd::formation {

namespace {

// A split outlasts a lost answer or a quick restart of the other cluster's member.
constexpr Duration foreign_peer_memory = std::chrono::seconds(15);

bool has_endpoint(const Member& member, const Endpoint& endpoint) {
  if (endpoint.is_client_address) {
    return member.http_address == endpoint.address;
  }
  return std::ranges::contains(member.peer_addresses(), endpoint.address);
}

bool lacks_entry(const Report& leader, const Position& entry) {
  if (leader.entry_term == Term{}) {
    return leader.last_index < entry.index;
  }
  return leader.entry_term != entry.term || leader.entry_hash != entry.log_hash;
}

// Returns the reports with a more advanced log of the same cluster, the best first (thesis §3.6.1).
std::vector<const Report*> find_better_logs(const View& view, const std::vector<Report>& reports) {
  const auto rank = [](const Report* other) {
    return std::tuple(other->last_term, other->last_index);
  };
  std::vector<const Report*> better;
  for (const Report& other : reports) {
    if (other.stored_cluster == view.cluster &&
        rank(&other) > std::tie(view.last_term, view.last_index)) {
      better.push_back(&other);
    }
  }
  std::ranges::stable_sort(better, std::greater(), rank);
  return better;
}

bool is_force_due(const Settings& settings, const Record& record, const View& view) {
  return (settings.force && !record.has_forced) || settings.confirmed_cluster == view.cluster;
}

// Returns true if `leader` leads a quorum of voters that are up to date, not counting `self`.
bool leads_other_voters(const Report& leader,
                        const NodeId& self,
                        const std::vector<Report>& reports) {
  std::set<NodeId> current;
  for (const Report& other : reports) {
    if (other.node != self && other.cluster == leader.cluster && other.is_current &&
        other.last_term == leader.last_term && leader.configuration.is_voter(other.node)) {
      current.insert(other.node);
    }
  }
  return leader.is_leader && leader.is_current && leader.is_committed && leader.is_established &&
         2 * current.size() > leader.configuration.voters().size();
}

// Returns a report which shows that the cluster works without this node, or null. A majority that
// runs counts too, because this node may have been its leader until a moment ago.
const Report* find_quorum(const View& view, const std::vector<Report>& reports) {
  std::set<NodeId> running;
  for (const Report& other : reports) {
    if (other.cluster != view.cluster || !other.is_established) {
      continue;
    }
    if (view.configuration.is_voter(other.node)) {
      running.insert(other.node);
    }
    if (other.is_current || 2 * running.size() > view.configuration.voters().size()) {
      return &other;
    }
  }
  return nullptr;
}

// Returns true if the running members have no leader, and know that too few voters are intact.
// Only the member itself knows that its disk has lost fsynced writes.
bool is_majority_rolled_back(const NodeId& self,
                             const View& view,
                             const std::vector<Report>& reports) {
  std::set<NodeId> rolled_back;
  if (view.is_rolled_back && view.configuration.is_voter(self)) {
    rolled_back.insert(self);
  }
  std::size_t voters = 0;
  bool is_found = false;
  for (const Report& other : reports) {
    if (other.cluster != view.cluster) {
      continue;
    }
    if (other.is_current) {
      return false;
    }
    if (other.is_rolled_back && other.configuration.is_voter(other.node)) {
      rolled_back.insert(other.node);
    }
    voters = std::max(voters, other.configuration.voters().size());
    is_found = is_found || other.is_majority_rolled_back;
  }
  return is_found || (voters > 0 && 2 * rolled_back.size() >= voters);
}

}  // namespace

// The readable configuration may be old or empty, so only the leader's counts.
Decision Formation::decide_as_damaged(const View& view, const Reports& reports) const {
  if (is_force_due(settings_, record_, view) || record_.stage != Record::Stage::ordinary) {
    return {Rule::irreparable};
  }
  if (const std::optional<Decision> eviction = check_replaced(view, reports)) {
    return *eviction;
  }
  if (const std::optional<Decision> removal = check_membership(view, reports)) {
    return *removal;
  }
  for (const Report& leader : reports) {
    const bool is_behind =
        std::tie(leader.last_term, leader.last_index) < std::tie(view.last_term, view.last_index);
    if (leader.cluster == view.cluster && lists_store(leader.configuration, view) && !is_behind &&
        leads_other_voters(leader, settings_.name, reports)) {
      return {Rule::repair, leader};
    }
  }
  const bool knows_others =
      view.configuration.members.size() > 1 || !configured_endpoints().empty() || !dialers_.empty();
  if (!knows_others && surveyed_at_ - *searching_since_ >= listen_period) {
    return {Rule::irreparable};
  }
  return {Rule::await_repair};
}

// Returns nullopt if a force discards nothing that is within reach. The survivors are often
// restarted together, so they get time to open their ports and to read their logs.
std::optional<Decision> Formation::check_force(const Reports& reports,
                                               const std::vector<const Report*>& better) const {
  for (const Report& other : reports) {
    // Of two forces on equal logs, the second ends when it finds the cluster of the first.
    const bool is_first = other.wants_force && other.node < settings_.name && better.empty();
    if (is_first || (other.is_starting && other.stored_cluster.text.empty())) {
      return Decision{Rule::await_log, other};
    }
  }
  if (surveyed_at_ - hopeful_at_ < listen_period) {
    return Decision{Rule::listen};
  }
  if (better.empty()) {
    return std::nullopt;
  }
  std::set<std::string> names;
  for (const Report* other : better) {
    names.insert(other->node.text);
  }
  return Decision{Rule::better_log, *better.front(), 0, {names.begin(), names.end()}};
}

Decision Formation::decide_as_member(const View& view, const Reports& reports) const {
  // A member that is alone serves clients at once, and has nobody to ask whether its store is
  // current.
  const bool is_alone = view.configuration.members.size() == 1 && last_rule_ == Rule::listen;
  if (!view.is_running && is_alone && surveyed_at_ - *searching_since_ < listen_period) {
    return {Rule::listen};
  }
  if (const std::optional<Decision> replaced = check_replaced(view, reports)) {
    return *replaced;
  }
  const bool is_emptied = view.awaits_readmission && view.last_index == Index{};
  if (is_emptied && is_force_due(settings_, record_, view)) {
    return {Rule::nothing_to_force};
  }
  if (!view.is_running && settings_.confirmed_cluster == view.cluster) {
    return {Rule::force};
  }
  if (record_.stage == Record::Stage::evicted) {
    return {Rule::evicted};
  }
  // After a rollback, neither the number of running voters nor their terms say which data to keep.
  const bool is_stopped_by_rollback = is_majority_rolled_back(settings_.name, view, reports);
  const bool wants_force = !view.is_running && settings_.force && !record_.has_forced;
  if (wants_force && is_stopped_by_rollback) {
    return {Rule::rolled_back_majority};
  }
  const Report* quorum = is_stopped_by_rollback ? nullptr : find_quorum(view, reports);
  if (wants_force && quorum == nullptr) {
    return check_force(reports, find_better_logs(view, reports)).value_or(Decision{Rule::force});
  }
  if (const std::optional<Decision> conflict = check_membership(view, reports)) {
    return *conflict;
  }
  if (const std::optional<Decision> conflict = check_other_clusters(view, reports)) {
    const bool must_stop = view.is_running && conflict->action() == Action::discard;
    return must_stop ? Decision{Rule::stop_to_leave, conflict->evidence} : *conflict;
  }
  if (view.is_running && !is_in_place_) {
    return {Rule::displaced};
  }
  const auto has_store = [&](const Report& other) {
    return other.stored_cluster == view.cluster && other.last_index != Index{};
  };
  if (record_.relies_on_etcd() && !view.has_data && !view.has_leader &&
      std::ranges::none_of(reports, has_store)) {
    return {Rule::converter_lost};
  }
  if (view.is_running) {
    return find_warning(view, reports);
  }
  if (settings_.force && !has_just_forced_) {
    return {Rule::ignore_force, quorum != nullptr ? *quorum : Report{}};
  }
  return {Rule::run};
}

// As in etcd, a force removes the other members, which would otherwise keep accepting writes. But a
// forced store that is started again later may be an old copy, from a force that the operator has
// taken back. It must not stop a cluster that works, not even when that cluster later restarts.
std::optional<Decision> Formation::check_replaced(const View& view, const Reports& reports) const {
  const bool has_leader = view.has_leader || std::ranges::any_of(reports, [&](const Report& other) {
                            return other.cluster == view.cluster && other.is_current;
                          });
  for (const Report& other : reports) {
    if (!std::ranges::contains(other.lineage.forced_from, view.cluster)) {
      continue;
    }
    // A copy that was forced at another address has not taken the member's place.
    const Member* member = known_members_.find(other.node);
    const bool was_member =
        member != nullptr && member->storage_id == other.storage_id && !is_dialer(other.endpoint);
    if (was_member && (other.has_just_forced || record_.stage == Record::Stage::evicted)) {
      return Decision{Rule::evicted, other};
    }
    const bool is_outlived = std::ranges::contains(record_.outlived, other.cluster);
    const bool competes = was_member || other.configuration.contains(settings_.name);
    if (lists_store(other.configuration, view)) {
      return Decision{Rule::replaced, other};
    }
    if (competes && !is_outlived) {
      return Decision{has_leader ? Rule::outlive : Rule::replaced, other};
    }
  }
  return std::nullopt;
}

// A node that was partitioned, down or deposed when it was removed never learns that through Raft.
std::optional<Decision> Formation::check_membership(const View& view,
                                                    const Reports& reports) const {
  if (record_.stage == Record::Stage::diverged) {
    return Decision{Rule::diverged};
  }
  if (was_listed_ && view.is_committed && !view.configuration.contains(settings_.name)) {
    return Decision{Rule::removed};
  }
  const Report* newest = nullptr;
  for (const Report& other : reports) {
    if (other.cluster != view.cluster) {
      continue;
    }
    // This node may have sent one promotion that it did not store before a crash.
    const bool has_moved_on = other.configuration_index > view.last_index &&
                              (other.is_committed || other.configuration.voters().size() > 2);
    const bool may_campaign = !view.is_damaged && !view.awaits_readmission;
    if (!view.is_running && has_moved_on && lists_store(view.configuration, view) &&
        view.configuration.voters() == std::vector{settings_.name} && may_campaign) {
      return Decision{Rule::outdated, other};
    }
    if (view.disputed_entry && queried_entry_ && other.is_leader &&
        lacks_entry(other, *queried_entry_)) {
      return Decision{Rule::diverged, other};
    }
    if (other.is_current && other.is_committed &&
        (newest == nullptr || other.configuration_index > newest->configuration_index)) {
      newest = &other;
    }
  }
  if (!view.has_leader && newest != nullptr && !lists_store(newest->configuration, view)) {
    return Decision{Rule::removed, *newest};
  }
  return std::nullopt;
}

// Cluster IDs sort by creation time.
std::optional<Decision> Formation::check_other_clusters(const View& view,
                                                        const Reports& reports) const {
  const std::size_t own_size = view.configuration.members.size();
  const bool is_alone = own_size == 1 && lists_store(view.configuration, view);
  for (const Report& other : reports) {
    const std::size_t size = other.configuration.members.size();
    const std::uint64_t backup_id = record_.lineage.backup_id;
    if (size == 0 || other.cluster == view.cluster ||
        (backup_id != 0 && backup_id != other.lineage.backup_id)) {
      continue;
    }
    // An unrelated cluster may have a member with the same name, but does not dial this node.
    const bool claims_node = other.configuration.contains(settings_.name) &&
                             std::ranges::contains(dialers_, Endpoint{other.peer_address});
    const bool is_older = other.cluster < view.cluster;
    if (is_forming(view)) {
      const bool is_ahead = size > 1 || is_older || other.lineage.backup_id != backup_id;
      const bool has_place = other.is_current && other.is_committed &&
                             may_claim(other, find_place(other.configuration));
      if (other.is_established || (is_alone && is_ahead && has_place)) {
        return Decision{Rule::leave_forming, other};
      }
    } else if (record_.created_here && other.is_established && other.is_current && claims_node) {
      if (is_alone) {
        // Only the stopped store shows for certain whether there was a write.
        const bool may_leave = view.is_running || !view.may_have_writes;
        return Decision{may_leave ? Rule::leave_duplicate : Rule::duplicate, other};
      }
      if (is_older && own_size < size) {
        return Decision{Rule::duplicate, other};
      }
    }
  }
  return std::nullopt;
}

Decision Formation::find_warning(const View& view, const Reports& reports) const {
  const auto foreign =
      std::ranges::find_if(reports, [&](const Report& other) { return is_foreign(view, other); });
  if (record_.relies_on_etcd() &&
      (!view.has_data || surveyed_at_ - hopeful_at_ < settings_.join_timeout)) {
    return {Rule::stay};  // A converted cluster begins with an election.
  }
  if (is_forming(view)) {
    return {!view.has_leader || foreign != reports.end() ? Rule::stalled : Rule::stay};
  }
  if (settings_.force && !view.has_leader) {
    const std::vector<const Report*> better = find_better_logs(view, reports);
    return {Rule::force_needs_confirmation, better.empty() ? Report{} : *better.front()};
  }
  return foreign != reports.end() ? Decision{Rule::foreign_endpoint, *foreign}
                                  : Decision{Rule::stay};
}

bool Formation::is_foreign(const View& view, const Report& other) const {
  return !other.cluster.text.empty() && other.cluster != view.cluster && !is_dialer(other.endpoint);
}

// A member that has gone to another cluster rejects its link, which starts a survey. No link shows
// what runs at the other configured addresses.
bool Formation::may_be_split() const {
  const auto is_member = [&](const Endpoint& endpoint) {
    return std::ranges::any_of(known_members_.members, [&](const auto& member) {
      return has_endpoint(member.second, endpoint);
    });
  };
  return !foreign_seen_at_.empty() || !std::ranges::all_of(configured_endpoints(), is_member);
}

void Formation::update_foreign_peers(Instant now, const View& view, const Reports& reports) {
  if (!view.is_running || is_forming(view)) {
    foreign_seen_at_.clear();
    return;
  }
  for (const Report& other : reports) {
    if (other.is_established && is_foreign(view, other)) {
      foreign_seen_at_[other.endpoint.address] = now;
    } else if (other.cluster == view.cluster) {
      foreign_seen_at_.erase(other.endpoint.address);
    }
  }
  std::erase_if(foreign_seen_at_,
                [&](const auto& seen) { return now - seen.second >= foreign_peer_memory; });
}

std::set<std::string> Formation::foreign_peers() const {
  std::set<std::string> addresses;
  for (const auto& [address, seen_at] : foreign_seen_at_) {
    addresses.insert(address);
  }
  return addresses;
}

}  // namespace graftd::formation
