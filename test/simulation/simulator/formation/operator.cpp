#include "test/simulation/simulator/formation/operator.hpp"

#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace graftd::sim::life_cycle {

namespace {

using formation::Rule;
using std::chrono::milliseconds;
using std::chrono::seconds;

std::string peer_url(const std::string& host) { return "http://" + host + ":2380"; }

}  // namespace

Operator::Operator(World& world, Style chosen_style, std::size_t size)
    : style(chosen_style), uses_names(world.rng.chance(500'000)), world_(world) {
  for (std::size_t i = 0; i < size; ++i) {
    hosts.push_back((uses_names ? "m" : "10.0.0.") + std::to_string(i));
  }
  for (const std::string& host : hosts) {
    members.push_back(&world.add_machine(host, make_settings(host, hosts)));
    members.back()->has_hairpin = world.rng.chance(900'000);
  }
}

formation::Settings Operator::make_settings(const std::string& host,
                                            const std::vector<std::string>& listed) const {
  formation::Settings settings{.name = {host},
                               .peer_address = host + ":2380",
                               .listed_as = style == Style::peers ? host + ":2379" : host,
                               .joins_freely = style != Style::initial_cluster,
                               .join_timeout = seconds(8)};
  for (const std::string& other : listed) {
    if (style == Style::initial_cluster) {
      settings.members.push_back({other, {peer_url(other)}});
    } else if (style == Style::peers) {
      settings.members.push_back({other + ":2379", {}});
    } else if (host != listed.front() && other != host) {
      settings.join.push_back({other + ":2379", true});
      settings.may_create = false;
    }
  }
  if (style == Style::join && settings.may_create) {
    settings.members = {{host, {}}};
  }
  return settings;
}

void Operator::run_for(Duration duration) {
  const Duration end = world_.scheduler.now() + duration;
  while (world_.scheduler.now() < end) {
    if (Machine& machine = *world_.rng.pick(members); machine.is_running()) {
      world_.write(machine);
    }
    world_.scheduler.run_until(std::min(end, world_.scheduler.now() + milliseconds(200)));
  }
}

void Operator::run_until(const char* expectation, const std::function<bool()>& condition) {
  const Duration deadline = world_.scheduler.now() + std::chrono::minutes(2);
  while (!condition()) {
    require(world_.scheduler.now() < deadline, expectation, [&] {
      std::string states;
      for (const Machine* machine : members) {
        states += fmt::format(
            "{} [{}] {}; ", machine->host, machine->cluster.text, info_of(machine->last_rule).name);
      }
      return states;
    });
    run_for(milliseconds(500));
  }
}

// Much happens within milliseconds of a decision, so many faults are placed there.
void Operator::run_with_faults(const std::vector<Machine*>& machines) {
  Rng& rng = world_.rng;
  const std::uint64_t fault_ppm = rng.below(700'000);
  for (std::uint64_t steps = rng.between(0, 8 * machines.size()); steps > 0; --steps) {
    Machine& machine = *rng.pick(machines);
    if (!machine.is_up() || !rng.chance(fault_ppm)) {
      if (!machine.has_exited) {
        world_.start(machine);
      }
    } else if (rng.chance(500'000)) {
      world_.stop(machine);
    } else {
      world_.set_partition(machine, static_cast<int>(rng.below(3)));
    }
    const Duration end = world_.scheduler.now() + rng.skewed_duration(milliseconds(50), seconds(4));
    const Machine& watched = *rng.pick(machines);
    for (const Rule rule = watched.last_rule;
         world_.scheduler.now() < end && watched.last_rule == rule;) {
      world_.scheduler.run_until(world_.scheduler.now() + milliseconds(5));
    }
    run_for(rng.skewed_duration(Duration(1), milliseconds(400)));
  }
  for (Machine* machine : machines) {
    world_.set_partition(*machine, 0);
    if (!machine->has_exited) {
      world_.start(*machine);
    }
  }
}

void Operator::settle() {
  world_.trace("the operator repairs the cluster");
  run_until("all members come to serve in one cluster", [&] {
    for (Machine* machine : members) {
      world_.set_partition(*machine, 0);
      machine->is_up() ? follow_warning(*machine) : follow_refusal(*machine);
    }
    return is_settled();
  });
  const std::vector<std::string>& keys = world_.history.clusters.at(wanted_cluster()).keys;
  const std::vector<std::string> earlier = keys;
  run_until("the cluster accepts writes", [&] { return keys.size() > earlier.size(); });
  run_until("the cluster has every write that it has acknowledged", [&] {
    return leader() != nullptr && std::ranges::all_of(earlier, [&](const std::string& key) {
             return leader()->node->replica().store().find(key) != nullptr;
           });
  });
}

void Operator::wipe(Machine& machine) {
  world_.trace("the operator empties " + machine.host);
  world_.install(machine, {});
  world_.history.on_wipe();
}

void Operator::force(Machine& machine, bool is_confirmed) {
  world_.trace("the operator forces " + machine.host);
  world_.stop(machine);
  machine.settings.force = true;
  machine.settings.abandoned = is_confirmed ? hosts : std::vector<std::string>();
  std::erase(machine.settings.abandoned, machine.host);
  if (is_confirmed) {
    machine.settings.confirmed_cluster = machine.cluster;
  }
  world_.history.may_force.insert(&machine);
  world_.start(machine);
}

void Operator::remove_member(const Machine& machine) {
  if (Machine* current = leader()) {
    world_.submit(
        *current,
        kv::MemberChangeRequest{.action = kv::MemberChangeRequest::Action::remove,
                                .member_id = current->members().member_id(machine.settings.name)},
        [](const kv::Response&) {});
  }
}

// The newest backup wins, then the newest force, then the largest and oldest cluster.
ClusterId Operator::wanted_cluster() const {
  const auto rank = [&](const Machine* machine) {
    const History::Cluster& cluster = world_.history.clusters.at(machine->cluster);
    return std::tuple(cluster.backup_id,
                      cluster.forced_from.text.empty() ? "" : machine->cluster.text,
                      !machine->members().is_forming,
                      machine->members().members.size());
  };
  const Machine* best = nullptr;
  for (const Machine* machine : members) {
    if (world_.history.clusters.contains(machine->cluster) &&
        (best == nullptr || rank(machine) > rank(best) ||
         (rank(machine) == rank(best) && machine->cluster < best->cluster))) {
      best = machine;
    }
  }
  return best != nullptr ? best->cluster : ClusterId{};
}

Machine* Operator::leader() const {
  const ClusterId wanted = wanted_cluster();
  const auto found = std::ranges::find_if(members, [&](const Machine* machine) {
    return machine->is_running() && machine->cluster == wanted &&
           world_.view_of(*machine).is_leader;
  });
  return found != members.end() ? *found : nullptr;
}

bool Operator::is_settled() const {
  const Machine* current = leader();
  return current != nullptr && std::ranges::all_of(members, [&](const Machine* machine) {
           return machine->is_running() && machine->cluster == current->cluster &&
                  machine->last_rule == Rule::stay && world_.view_of(*machine).is_current &&
                  machine->members() == current->members() &&
                  current->members().is_voter(machine->settings.name) &&
                  current->members().find(machine->settings.name)->storage_id ==
                      machine->node->disk().storage_id();
         });
}

void Operator::follow_refusal(Machine& machine) {
  const Rule rule = machine.has_exited ? machine.last_rule : Rule::run;
  const bool is_cluster_lost = has_lost_quorum(wanted_cluster());
  if (rule == Rule::inconvertible) {
    std::ranges::for_each(members, [&](Machine* other) { world_.stop(*other); });
    run_etcd_term(world_, members);
    machine.etcd->is_convertible = true;
  } else if (rule == Rule::other_source) {
    machine.settings.force = false;
    wipe(machine);
    machine.settings.may_create = false;
  } else if (rule == Rule::lost_data) {
    remove_member(machine);
  } else if (rule == Rule::no_place && leader() != nullptr) {
    world_.submit(*leader(),
                  kv::MemberChangeRequest{.action = kv::MemberChangeRequest::Action::add_voter,
                                          .member_id = world_.rng.next() | 1,
                                          .peer_urls = {peer_url(machine.host)}},
                  [](const kv::Response&) {});
  } else if (rule == Rule::nothing_to_force) {
    machine.settings.force = false;
  } else if (rule == Rule::other_backup) {
    for (Machine* other : members) {
      if (other->record.lineage.backup_id != machine.record.lineage.backup_id) {
        wipe(*other);
        other->settings.may_create = false;
      }
    }
  } else if (rule == Rule::evicted || rule == Rule::replaced || rule == Rule::removed ||
             rule == Rule::diverged || rule == Rule::duplicate || rule == Rule::outdated) {
    wipe(machine);
    machine.settings.may_create = false;
    machine.settings.force = false;
  }
  if (rule == Rule::not_found || !machine.settings.may_create) {
    machine.settings.join.clear();
    for (const std::string& host : hosts) {
      machine.settings.join.push_back({host + ":2379", true});
    }
  }
  if (rule == Rule::not_found && wanted_cluster().text.empty()) {
    wipe(machine);
    machine.settings = make_settings(machine.host, hosts);
  }
  if (machine.cluster == wanted_cluster() && is_cluster_lost && rule == Rule::not_found) {
    wipe(machine);
  }
  world_.start(machine);
}

void Operator::follow_warning(Machine& machine) {
  // The warning about another cluster comes only with each survey.
  const bool is_periodic = machine.last_rule == Rule::foreign_endpoint;
  const Duration since =
      is_periodic ? machine.changed_at : std::max(machine.last_rule_since, machine.changed_at);
  if (world_.scheduler.now() - since < seconds(10)) {
    return;
  }
  const Rule rule = machine.last_rule;
  if (rule == Rule::await_majority || rule == Rule::await_rival || rule == Rule::other_list) {
    // The list is corrected, and a member that cannot agree is added to the cluster instead.
    world_.stop(machine);
    const bool is_backup_lost = std::ranges::none_of(members, [&](const Machine* other) {
      return other->record.lineage.backup_id != 0 && world_.view_of(*other).has_data;
    });
    if (is_backup_lost && machine.record.lineage.backup_id != 0) {
      wipe(machine);
    }
    const bool had_right_list =
        machine.settings.members == make_settings(machine.host, hosts).members;
    machine.settings = make_settings(machine.host, hosts);
    machine.settings.may_create &= !(had_right_list && rule == Rule::other_list);
  } else if (const Member* own = machine.members().find(machine.settings.name);
             own != nullptr && own->role == MemberRole::learner && leader() != nullptr) {
    world_.submit(*leader(),
                  kv::MemberChangeRequest{.action = kv::MemberChangeRequest::Action::promote,
                                          .member_id = own->member_id},
                  [](const kv::Response&) {});
  } else if (rule == Rule::await_etcd_members &&
             std::ranges::all_of(members, [&](const Machine* other) {
               return other == &machine || (!other->etcd && other->cluster.text.empty());
             })) {
    force(machine);
  } else if (rule == Rule::stalled) {
    const Machine* established = leader();
    if (established != nullptr && established->cluster == machine.cluster &&
        !established->members().is_forming) {
      return;  // The machine's cluster has just been established.
    }
    require(established == nullptr || established->members().is_forming ||
                established->record.lineage.backup_id != machine.record.lineage.backup_id ||
                world_.history.lists_disagree ||
                world_.scheduler.now() - established->changed_at < seconds(10),
            "a forming cluster gives way to an established one",
            [&] { return machine.host; });
    const ClusterId stalled = machine.cluster;
    for (Machine* other : members) {
      if (other->cluster == stalled) {
        wipe(*other);
      }
    }
  } else if ((machine.is_running() || rule == Rule::unreached) &&
             machine.cluster == wanted_cluster() && world_.view_of(machine).has_data &&
             !machine.members().is_forming && has_lost_quorum(machine.cluster) &&
             (!machine.settings.force || rule == Rule::force_needs_confirmation ||
              rule == Rule::unreached)) {
    force(machine);
  } else if (rule == Rule::unreached ? !machine.has_hairpin && leader() != nullptr &&
                                           machine.cluster != wanted_cluster()
                                     : machine.is_running() && is_separate_for_good(machine)) {
    const ClusterId separate = machine.cluster;
    for (Machine* other : members) {
      if (other->cluster == separate) {
        wipe(*other);
        other->settings.may_create = false;
        other->settings.force = false;
      }
    }
  }
}

// Returns true if no member's log has voters of which a majority still have their data.
bool Operator::has_lost_quorum(const ClusterId& cluster) const {
  return leader() == nullptr && std::ranges::any_of(members, [&](const Machine* member) {
           const std::vector<StorageId> voters = member->members().voter_storage_ids();
           const auto present = std::ranges::count_if(members, [&](const Machine* other) {
             return other->cluster == cluster &&
                    std::ranges::count(voters, other->node->disk().storage_id()) > 0;
           });
           return member->cluster == cluster && 2 * present <= std::ssize(voters);
         });
}

// Returns true if `machine` is in an unwanted cluster that no rule has to dissolve.
bool Operator::is_separate_for_good(const Machine& machine) const {
  const ClusterId wanted = wanted_cluster();
  if (machine.cluster == wanted || machine.members().is_forming) {
    return false;
  }
  const History::Cluster& kept = world_.history.clusters.at(wanted);
  const bool has_leader = world_.view_of(machine).has_leader;
  for (const Machine* other : members) {
    const Member* member = machine.members().find(other->settings.name);
    if (other->cluster == wanted && kept.forced_from == machine.cluster && member != nullptr &&
        member->storage_id == other->node->disk().storage_id() &&
        ((!has_leader && machine.record.outlived.empty()) ||
         (other->is_up() && other->formation->report(world_.view_of(*other)).has_just_forced))) {
      return false;
    }
  }
  const bool is_listed_duplicate =
      world_.history.clusters.at(machine.cluster).excuse.starts_with("no member") &&
      machine.record.created_here && leader() != nullptr &&
      leader()->members().contains(machine.settings.name) &&
      (machine.members().members.size() == 1 ||
       (wanted < machine.cluster &&
        machine.members().members.size() < leader()->members().members.size()));
  return !is_listed_duplicate;
}

}  // namespace graftd::sim::life_cycle
