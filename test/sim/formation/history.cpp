#include "test/sim/formation/history.hpp"

#include "cmd/sim/violation.hpp"
#include "test/sim/formation/world.hpp"

#include <algorithm>

namespace graftd::sim::life_cycle {

namespace {

using formation::Action;
using formation::Rule;

// Long enough for a redial and a survey, and shorter than formation::listen_period.
constexpr Duration contact_period = std::chrono::milliseconds(690);

bool lists(const Machine& machine, const Machine& other) {
  return std::ranges::any_of(machine.settings.members, [&](const UnstartedMember& member) {
    return member.name == other.settings.listed_as;
  });
}

}  // namespace

void History::on_decision(const Machine& machine, const formation::Decision& decision) {
  const auto host = [&] { return machine.host; };
  require(decision.action() != Action::exit || !must_stay.contains(&machine),
          "a member of a healthy cluster stays",
          host);
  require(decision.rule != Rule::joined || !strangers.contains(&machine),
          "a cluster admits only its own members",
          host);
  require(
      (decision.rule != Rule::create && decision.rule != Rule::joined) || !machine.settings.force,
      "a force is not silently dropped",
      host);
  const auto lists_store = [&](const auto& other) {
    const Member* member = other->members().find(machine.settings.name);
    return member != nullptr && member->storage_id == machine.node->disk().storage_id();
  };
  require(decision.rule != Rule::joined || has_wiped_ ||
              std::ranges::any_of(world_.machines, lists_store),
          "a node runs only after it was added",
          host);
  const std::uint64_t backup_id = machine.record.lineage.backup_id;
  require(decision.rule != Rule::prepare || backup_id == 0 ||
              clusters.at(decision.evidence.cluster).backup_id == backup_id,
          "restored data is given up only for the same backup",
          host);
}

// A node can notice a member that it lists, or that lists it and therefore dials it. A survey that
// waits for its timeout may have begun long ago.
bool History::could_reach_data(const Machine& machine) const {
  const Duration now = world_.scheduler.now();
  constexpr Duration period = std::chrono::seconds(3);
  return std::ranges::any_of(world_.machines, [&](const auto& other) {
    return other->is_running() && !clusters.at(other->cluster).keys.empty() &&
           other->partition == machine.partition &&
           now - std::max(other->changed_at, machine.partitioned_at) >= period &&
           !other->members().is_forming &&
           (lists(machine, *other) || other->members().contains(machine.settings.name));
  });
}

void History::on_created(const Machine& machine) {
  Cluster cluster{.backup_id = machine.record.lineage.backup_id};
  bool is_first_of_backup = cluster.backup_id != 0;
  for (const auto& [id, other] : clusters) {
    is_first_of_backup = is_first_of_backup && other.backup_id != cluster.backup_id;
    if (!other.keys.empty()) {
      cluster.writable_at_creation.insert(id);
    }
  }
  const bool has_met_all = std::ranges::all_of(world_.machines, [&](const auto& other) {
    return !lists(machine, *other) || world_.have_been_in_contact(machine, *other, contact_period);
  });
  if (is_first_of_backup) {
    cluster.excuse = "restored";
  } else if (!could_reach_data(machine) && (has_wiped_ || (lists_disagree && !has_met_all))) {
    cluster.excuse = "no member with data was reachable";
  }
  world_.trace(machine.host + " creates " + machine.cluster.text + " " + cluster.excuse);
  clusters[machine.cluster] = cluster;
  std::erase(creation_order_, machine.cluster);
  creation_order_.push_back(machine.cluster);
}

void History::on_forced(const Machine& machine, const ClusterId& old_cluster) {
  require(may_force.erase(&machine) == 1, "a cluster is forced only on request", [&] {
    return machine.host;
  });
  clusters[machine.cluster] = {.forced_from = old_cluster,
                               .backup_id = machine.record.lineage.backup_id,
                               .excuse = "forced"};
  creation_order_.push_back(machine.cluster);
}

void History::on_discard(const Machine& machine) {
  const auto cluster = clusters.find(machine.cluster);
  require(cluster == clusters.end() || cluster->second.keys.empty() ||
              machine.node->disk().last_index() < cluster->second.first_write,
          "no acknowledged write is discarded",
          [&] { return machine.host; });
}

void History::on_write_acknowledged(const ClusterId& id, const std::string& key, Index index) {
  Cluster& cluster = clusters.at(id);
  const bool is_first = cluster.first_write == Index{};
  cluster.keys.push_back(key);
  cluster.first_write = is_first ? index : std::min(cluster.first_write, index);
  if (!is_first) {
    return;
  }
  world_.trace(id.text + " accepts writes");
  for (auto older = creation_order_.begin(); older != creation_order_.end(); ++older) {
    for (auto newer = older + 1; newer != creation_order_.end(); ++newer) {
      const Cluster& first = clusters.at(*older);
      const Cluster& second = clusters.at(*newer);
      // Of two clusters that form at the same time, either may have the excuse.
      const bool is_excused =
          !second.excuse.empty() || (!first.excuse.empty() && first.excuse != "restored" &&
                                     !second.writable_at_creation.contains(*older));
      require(first.first_write == Index{} || second.first_write == Index{} || is_excused ||
                  (first.backup_id != second.backup_id && second.backup_id != 0),
              "only one cluster accepts writes",
              [&] { return older->text + " and " + newer->text; });
    }
  }
}

bool History::may_run(const Machine& machine) const {
  if (machine.host == machine.settings.name.text) {
    return true;
  }
  for (const auto& other : world_.machines) {
    require(!other->is_running() ||
                other->node->disk().storage_id() != machine.node->disk().storage_id() ||
                !world_.have_been_in_contact(machine, *other, Duration(0)),
            "a clone does not run beside its original",
            [&] { return machine.host; });
  }
  return false;
}

// An emptied node may help a leftover forming cluster to its majority.
void History::on_wipe() {
  has_wiped_ = true;
  for (auto& [id, cluster] : clusters) {
    if (cluster.first_write == Index{} && cluster.excuse.empty()) {
      cluster.excuse = "a member was emptied";
    }
  }
}

}  // namespace graftd::sim::life_cycle
