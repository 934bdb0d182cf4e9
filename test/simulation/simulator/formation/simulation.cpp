#include "test/simulation/simulator/formation/simulation.hpp"

#include "test/simulation/simulator/formation/operator.hpp"
#include "test/simulation/simulator/formation/rollback.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <span>

namespace graftd::sim::life_cycle {

namespace {

using formation::Rule;
using std::chrono::seconds;

// The episodes. Each begins with all members serving in one cluster, except for form().
class Episodes {
 public:
  explicit Episodes(World& world)
      : world_(world),
        rng_(world.rng),
        operator_(world,
                  static_cast<Style>(rng_.below(4) % 3),
                  rng_.pick(std::array{3U, 3U, 4U, 5U, 5U})),
        members_(operator_.members) {}

  void run() {
    constexpr std::array episodes = {&Episodes::empty_directories,
                                     &Episodes::empty_the_first_nodes,
                                     &Episodes::remove_a_member,
                                     &Episodes::restore,
                                     &Episodes::restore,
                                     &Episodes::force,
                                     &Episodes::lose_quorum_after_force,
                                     &Episodes::start_copy_from_before_force,
                                     &Episodes::start_abandoned_force,
                                     &Episodes::roll_back,
                                     &Episodes::diverge,
                                     &Episodes::start_clone,
                                     &Episodes::restart_with_cached_dns,
                                     &Episodes::start_copies,
                                     &Episodes::start_copies,
                                     &Episodes::force_lagging_survivor,
                                     &Episodes::leave_damaged_etcd,
                                     &Episodes::leave_damaged_etcd,
                                     &Episodes::leave_damaged_etcd,
                                     &Episodes::leave_etcd,
                                     &Episodes::leave_etcd,
                                     &Episodes::leave_etcd,
                                     &Episodes::restore_with_etcdutl};
    form();
    for (std::uint64_t count = rng_.between(1, 2); count > 0; --count) {
      operator_.settle();
      const std::uint64_t episode = rng_.below(episodes.size());
      world_.trace(fmt::format("episode {}", episode));
      (this->*episodes[episode])();
    }
    operator_.settle();
    if (rng_.chance(150'000)) {
      move_members();  // The other episodes expect each member on the host of its name.
    } else if (rng_.chance(250'000)) {
      damage_logs();
    }
  }

 private:
  std::vector<Machine*> shuffled() {
    std::vector<Machine*> machines = members_;
    for (std::size_t i = machines.size(); i > 1; --i) {
      std::swap(machines[i - 1], machines[rng_.below(i)]);
    }
    return machines;
  }

  void stop_all() {
    for (Machine* machine : members_) {
      world_.stop(*machine);
    }
  }

  void await_exit(const Machine& machine, const char* expectation) {
    operator_.run_until(expectation, [&] { return machine.has_exited; });
  }

  // The members with intact logs are a bare quorum, and at first one of them is down.
  void damage_logs() {
    std::vector<Machine*> damaged = shuffled();
    Machine& absent = *damaged.back();
    damaged.resize((members_.size() - 1) / 2);
    operator_.run_for(seconds(3));
    world_.stop(absent);
    operator_.run_for(seconds(3));
    for (Machine* machine : damaged) {
      world_.trace(machine->host + " has a damaged log");
      world_.stop(*machine);
      machine->has_damaged_log = true;
      machine->settings.force = false;
      machine->settings.confirmed_cluster = machine->cluster;
      world_.start(*machine);
      await_exit(*machine, "no cluster is forced from a damaged log");
      machine->settings.confirmed_cluster = {};
      world_.start(*machine);
    }
    operator_.run_for(seconds(6));
    for (Machine* machine : damaged) {
      require(machine->has_damaged_log,
              "a damaged log is kept without a quorum of the others",
              [&] { return machine->host; });
    }
    world_.start(absent);
    operator_.run_with_faults(members_);
    operator_.run_until("a damaged member is readmitted", [&] {
      return std::ranges::all_of(damaged, [&](Machine* machine) {
        world_.start(*machine);  // It exits if it knows no other member and none dials it.
        const Member* self = machine->members().find(machine->settings.name);
        return machine->is_running() && self != nullptr &&
               !machine->node->disk().is_rolled_back(*self);
      });
    });
    operator_.settle();
  }

  // Gives each machine a list of the first few hosts, as kubeadm does, or of the last few.
  void make_lists_stale() {
    const std::vector<std::string>& hosts = operator_.hosts;
    const auto short_size = static_cast<std::ptrdiff_t>(rng_.between(2, hosts.size() - 1));
    const bool grows = rng_.chance(500'000);
    for (std::ptrdiff_t i = 0; i < std::ssize(hosts); ++i) {
      const auto end = grows                ? hosts.begin() + i + 1
                       : i + 1 < short_size ? hosts.begin() + short_size
                                            : hosts.end();
      Machine& machine = *members_[static_cast<std::size_t>(i)];
      machine.settings = operator_.make_settings(machine.host, {hosts.begin(), end});
    }
  }

  void form() {
    world_.trace(fmt::format("style {}", static_cast<int>(operator_.style)));
    if (operator_.style == Style::peers && rng_.chance(250'000)) {
      return grow_list();
    }
    if (operator_.style != Style::join && rng_.chance(300'000)) {
      world_.history.lists_disagree = true;
      make_lists_stale();
      if (rng_.chance(500'000)) {
        for (Machine* machine : members_) {
          world_.start(*machine);
        }
        operator_.run_for(seconds(3));
      }
      return operator_.run_with_faults(members_);
    }
    if (operator_.style != Style::join && rng_.chance(400'000)) {
      return lose_creators();
    }
    if (operator_.style == Style::join && rng_.chance(300'000)) {
      return start_copy_from_when_alone();
    }
    std::vector<Machine*> majority = operator_.style == Style::join ? members_ : shuffled();
    if (operator_.style != Style::peers) {
      majority.resize(rng_.between(members_.size() / 2 + 1, members_.size()));
    }
    operator_.run_with_faults(majority);
    operator_.run_until("a connected majority comes to serve", [&] {
      const bool is_stalled = std::ranges::count(majority, Rule::stalled, &Machine::last_rule) >= 4;
      return is_stalled || std::ranges::any_of(world_.history.clusters, [](const auto& cluster) {
               return !cluster.second.keys.empty();
             });
    });
  }

  // A small cluster gets a longer list. The added nodes start while its members do not answer.
  void grow_list() {
    const auto size = static_cast<std::ptrdiff_t>(rng_.between(1, members_.size() - 1));
    const std::vector<Machine*> first(members_.begin(), members_.begin() + size);
    const std::vector<Machine*> added(members_.begin() + size, members_.end());
    const std::vector<std::string>& hosts = operator_.hosts;
    for (Machine* machine : first) {
      machine->settings =
          operator_.make_settings(machine->host, {hosts.begin(), hosts.begin() + size});
      world_.start(*machine);
    }
    operator_.run_for(seconds(8));
    for (Machine* machine : first) {
      machine->settings = operator_.make_settings(machine->host, hosts);
      if (rng_.chance(500'000)) {
        world_.stop(*machine);
      } else {
        world_.set_partition(*machine, 3);
      }
    }
    operator_.run_with_faults(added);
    operator_.run_for(seconds(8));
    for (const Machine* machine : added) {
      require(machine->cluster.text.empty(), "added nodes create no cluster", [&] {
        return machine->host;
      });
    }
    operator_.run_with_faults(members_);
  }

  // Cuts off each of the first creators soon after it was elected, so that the others elect
  // another.
  void lose_creators() {
    for (Machine* machine : shuffled()) {
      world_.start(*machine);
    }
    for (std::uint64_t count = rng_.between(1, 2); count > 0; --count) {
      const Duration deadline = world_.scheduler.now() + seconds(10);
      auto creator = members_.end();
      while (creator == members_.end() && world_.scheduler.now() < deadline) {
        world_.scheduler.run_until(world_.scheduler.now() + Duration(100));
        creator = std::ranges::find_if(members_, [](const Machine* machine) {
          return machine->last_rule == Rule::create && machine->partition == 0;
        });
      }
      if (creator == members_.end()) {
        break;
      }
      operator_.run_for(rng_.skewed_duration({}, std::chrono::milliseconds(1500)));
      world_.set_partition(**creator, 1);
      if (Machine& companion = *rng_.pick(members_); rng_.chance(300'000)) {
        world_.set_partition(companion, 1);
      }
      if (rng_.chance(200'000)) {
        operator_.wipe(**creator);
      }
    }
    operator_.run_for(rng_.skewed_duration({}, seconds(8)));
    operator_.run_with_faults(members_);
  }

  void start_copy_from_when_alone() {
    Machine& first = *members_[0];
    world_.start(first);
    operator_.run_for(seconds(2));
    world_.stop(first);
    const Directory copy = world_.copy_directory(first);
    operator_.settle();
    world_.install(first, copy);
    operator_.run_for(seconds(3));
    world_.start(first);
    operator_.run_until("an old copy from when a node was alone exits", [&] {
      require(!first.is_running(), "only one copy of a cluster accepts writes", [&] {
        return first.host;
      });
      return first.has_exited;
    });
  }

  void empty_directories() {
    std::vector<Machine*> emptied = shuffled();
    emptied.resize(rng_.between(1, members_.size() - 1));
    for (Machine* machine : emptied) {
      operator_.wipe(*machine);
      machine->settings.force = rng_.chance(100'000);
    }
    operator_.run_with_faults(members_);
  }

  // The first node lists only itself, and starts empty usually while the others are down.
  void empty_the_first_nodes() {
    Machine& first = *members_[0];
    rng_.chance(700'000) ? stop_all() : operator_.run_for(seconds(3));
    operator_.wipe(first);
    first.settings = operator_.make_settings(first.host, {first.host});
    world_.start(first);
    if (members_.size() == 5 && operator_.style != Style::initial_cluster && rng_.chance(500'000)) {
      operator_.wipe(*members_[1]);
      world_.start(*members_[1]);
    }
    const Duration end = world_.scheduler.now() + seconds(3);
    rng_.chance(500'000) ? operator_.run_for(seconds(3)) : world_.scheduler.run_until(end);
    for (Machine* machine : members_) {
      world_.start(*machine);
    }
    world_.scheduler.run_until(world_.scheduler.now() + rng_.duration({}, seconds(6)));
  }

  void remove_a_member() {
    Machine& removed = *rng_.pick(members_);
    world_.set_partition(removed, static_cast<int>(rng_.below(2)));
    operator_.run_until("a member can be removed", [&] {
      operator_.remove_member(removed);
      return std::ranges::count_if(members_, [&](const Machine* machine) {
               return !machine->members().contains(removed.settings.name);
             }) >= std::ssize(members_) - 1;
    });
    world_.set_partition(removed, 0);
    await_exit(removed, "a removed member exits");
  }

  void restore() {
    const bool names_members = operator_.style == Style::initial_cluster && rng_.chance(600'000);
    const std::vector<UnstartedMember> backup_members =
        names_members ? operator_.make_settings(operator_.hosts[0], operator_.hosts).members
                      : std::vector<UnstartedMember>();
    const std::uint64_t backup_id = ++last_backup_id_;
    const Machine* skipped = rng_.chance(150'000) ? members_.back() : nullptr;
    for (Machine* machine : members_) {
      machine->settings = operator_.make_settings(machine->host, operator_.hosts);
      if (operator_.style == Style::join && machine != members_[0] && machine != skipped &&
          rng_.chance(500'000)) {
        operator_.wipe(*machine);
      } else if (machine != skipped) {
        world_.install(*machine,
                       world_.make_restored_directory(*machine, backup_id, backup_members));
      }
    }
    if (names_members) {
      make_lists_stale();
    }
    operator_.run_with_faults(members_);
    if (names_members && skipped == nullptr) {
      operator_.settle();
      const std::string host = fmt::format("stranger{}", backup_id);
      Machine& stranger =
          world_.add_machine(host, operator_.make_settings(host, {operator_.hosts[0], host}));
      world_.install(stranger, world_.make_restored_directory(stranger, backup_id, backup_members));
      world_.history.strangers.insert(&stranger);
      world_.start(stranger);
      await_exit(stranger, "a restored cluster refuses a stranger");
    }
  }

  void force() {
    operator_.force(*rng_.pick(members_));
    operator_.run_with_faults(members_);
  }

  void lose_quorum_after_force() {
    Machine& forced = *rng_.pick(members_);
    operator_.force(forced);
    operator_.run_for(seconds(1));
    operator_.settle();
    for (Machine* machine : members_) {
      machine == &forced ? world_.stop(forced) : operator_.wipe(*machine);
      machine->settings.may_create = false;
    }
  }

  // The force flag is still set, and the copy has no record that it was applied.
  void start_copy_from_before_force() {
    Machine& forced = *rng_.pick(members_);
    const Directory copy = world_.copy_directory(forced);
    operator_.force(forced);
    operator_.run_for(seconds(1));
    operator_.settle();
    world_.install(forced, copy);
    expect_others_to_stay(forced);
    await_exit(forced, "a copy from before a force exits");
  }

  // The operator forces a cluster, takes that back, and later starts the forced copy by mistake.
  void start_abandoned_force() {
    Machine& machine = *rng_.pick(members_);
    world_.stop(machine);
    const Directory original = world_.copy_directory(machine);
    const formation::Settings settings = machine.settings;
    world_.set_partition(machine, 1);
    operator_.force(machine);
    operator_.run_until("a force succeeds", [&] { return machine.is_running(); });
    const Directory forced = world_.copy_directory(machine);
    world_.install(machine, original);
    machine.settings = settings;
    operator_.settle();
    world_.stop(machine);
    operator_.run_for(rng_.duration(std::chrono::milliseconds(800), seconds(3)));
    const Directory latest = world_.copy_directory(machine);
    world_.install(machine, forced);
    const std::uint64_t& warnings =
        world_.rule_counts[static_cast<std::size_t>(Rule::foreign_endpoint)];
    const std::uint64_t earlier_warnings = warnings;
    expect_others_to_stay(machine);
    require(
        warnings > earlier_warnings, "a second cluster is reported", [&] { return machine.host; });
    world_.install(machine, latest);
  }

  // Starts `intruder`, and restarts one other member.
  void expect_others_to_stay(Machine& intruder) {
    world_.history.must_stay = {members_.begin(), members_.end()};
    world_.history.must_stay.erase(&intruder);
    world_.start(intruder);
    operator_.run_for(seconds(6));
    if (Machine& other = *rng_.pick(members_); &other != &intruder) {
      world_.stop(other);
      operator_.run_for(rng_.duration({}, seconds(6)));
      world_.start(other);
      operator_.run_for(seconds(6));
    }
    world_.history.must_stay.clear();
  }

  void roll_back() { roll_back_majority(world_, operator_, shuffled()); }

  // A majority is rolled back to copies that were taken while it ran.
  void diverge() {
    Machine& leader = *operator_.leader();
    std::vector<std::pair<Machine*, Directory>> copies;
    for (Machine* machine : members_) {
      if (machine != &leader) {
        copies.emplace_back(machine, world_.copy_directory(*machine));
      }
    }
    operator_.run_for(seconds(2));
    world_.set_partition(leader, 1);
    world_.scheduler.run_until(world_.scheduler.now() + std::chrono::milliseconds(100));
    for (const auto& [machine, copy] : copies) {
      world_.install(*machine, copy);
      world_.start(*machine);
    }
    world_.history.clusters.at(leader.cluster).keys.resize(1);
    operator_.run_for(seconds(4));
    world_.set_partition(leader, 0);
    for (int start = 0; start < 2; ++start) {
      world_.start(leader);
      await_exit(leader, "a member whose committed entries were lost exits");
      Directory directory = world_.copy_directory(leader);
      directory.disk.lose_commit_index();
      leader.node->replace_disk(std::move(directory.disk));
    }
  }

  // Another machine starts under the name of a member, with a copy of its directory or without.
  void start_clone() {
    const Machine& original = *rng_.pick(members_);
    Machine& clone =
        world_.add_machine(fmt::format("clone{}", world_.machines.size()), original.settings);
    clone.settings.force = false;
    if (operator_.style == Style::initial_cluster || rng_.chance(500'000)) {
      if (rng_.chance(500'000)) {
        clone.settings.peer_address = original.settings.peer_address;
      }
      world_.install(clone, world_.copy_directory(original));
      world_.history.copies.insert(&clone);
    } else {
      clone.settings.join = {{original.settings.peer_address}};
      world_.history.strangers.insert(&clone);
    }
    world_.start(clone);
    await_exit(clone, "a second process of a member exits");
  }

  // Two members restart at new IP addresses, and their names still lead to the old ones.
  void restart_with_cached_dns() {
    if (!operator_.uses_names) {
      return;
    }
    std::vector<Machine*> restarted = shuffled();
    restarted.resize(2);
    world_.has_moves = true;
    for (Machine* machine : restarted) {
      world_.stop(*machine);
      machine->is_in_dns = false;
    }
    for (Machine* machine : restarted) {
      world_.start(*machine);
    }
    operator_.run_until("members take part before their names lead to them", [&] {
      return std::ranges::all_of(restarted, &Machine::is_running) && operator_.leader() != nullptr;
    });
    for (Machine* machine : restarted) {
      machine->is_in_dns = true;
    }
    world_.has_moves = false;
  }

  // Starts copies of one directory or of all on other hosts, with flags for those or unchanged
  // ones. With an unchanged name, a copy would take the place of an original that is down.
  std::vector<Machine*> make_copies() {
    std::vector<Machine*> copies = shuffled();
    copies.resize(rng_.chance(500'000) ? 1 : copies.size());
    const bool has_new_flags = operator_.uses_names || rng_.chance(500'000);
    const std::string prefix = fmt::format("copy{}-", world_.machines.size());
    for (Machine*& copy : copies) {
      const Machine& original = *copy;
      copy = &world_.add_machine(prefix + original.host, original.settings);
      world_.install(*copy, world_.copy_directory(original));
      if (has_new_flags) {
        for (const std::string& host : operator_.hosts) {
          copy->settings.join.push_back({prefix + host + ":2380"});
        }
      } else {
        copy->settings = original.settings;
      }
      copy->settings.force = false;
      world_.history.copies.insert(copy);
      world_.start(*copy);
    }
    return copies;
  }

  // A supervisor keeps restarting the copies of a restore drill, during a rolling restart.
  void start_copies() {
    const std::vector<Machine*> copies = make_copies();
    world_.history.must_stay = {members_.begin(), members_.end()};
    for (Machine* machine : shuffled()) {
      world_.stop(*machine);
      for (Machine* copy : copies) {
        world_.set_partition(*copy, rng_.chance(200'000) ? 1 : 0);
        world_.start(*copy);
      }
      operator_.run_for(rng_.duration({}, seconds(3)));
      operator_.settle();
    }
    world_.history.must_stay.clear();
    std::ranges::for_each(copies, [&](Machine* copy) { world_.install(*copy, {}); });
  }

  void await_registration() {
    operator_.settle();
    operator_.run_until("the cluster registers the new addresses", [&] {
      return std::ranges::all_of(members_, [](const Machine* machine) {
        return machine->members().find(machine->settings.name)->raft_address ==
               machine->host + ":2380";
      });
    });
  }

  // The member is down during the update, and keeps its flags.
  void update_member(Machine& machine) {
    world_.stop(machine);
    machine.host = "new-" + machine.host;
    const kv::MemberChangeRequest update{kv::MemberChangeRequest::Action::update,
                                         machine.members().member_id(machine.settings.name),
                                         {"http://" + machine.host + ":2380"}};
    const auto is_applied = std::make_shared<bool>(false);
    operator_.run_until("a member can be updated", [&] {
      if (Machine* leader = operator_.leader()) {
        world_.submit(*leader, update, [is_applied](const kv::Response& response) {
          *is_applied = std::holds_alternative<kv::AppliedResponse>(response);
        });
      }
      return *is_applied;
    });
    await_registration();
  }

  // Some members or all move to new hosts, or to each other's.
  void move_members() {
    world_.trace("members move");
    world_.has_moves = true;
    world_.history.must_stay = {members_.begin(), members_.end()};
    std::vector<Machine*> moving = shuffled();
    if (rng_.chance(200'000)) {
      return update_member(*moving.front());
    }
    moving.resize(rng_.between(1, moving.size()));
    Machine& early = world_.add_machine("early", moving.front()->settings);
    early.settings.moved_from = moving.front()->settings.peer_address;
    world_.install(early, world_.copy_directory(*moving.front()));
    world_.history.copies.insert(&early);
    world_.start(early);
    await_exit(early, "a move is refused while the original answers");
    const bool swaps = rng_.chance(300'000);
    for (Machine* machine : moving) {
      world_.stop(*machine);
      machine->host = swaps ? std::exchange(moving.front()->host, std::string(machine->host))
                            : "new-" + machine->host;
    }
    for (Machine* machine : moving) {
      formation::Settings& settings = machine->settings;
      settings.moved_from = std::exchange(settings.peer_address, machine->host + ":2380");
      for (const Machine* other : members_) {
        settings.join.push_back({other->host + ":2379", true});
      }
    }
    operator_.run_with_faults(members_);
    await_registration();
    if (!swaps && moving.size() == 1) {
      start_old_directory(early, *moving.front());
    }
  }

  // The machine that `moved` has left starts during a partition, and `moved` is down.
  void start_old_directory(Machine& old, Machine& moved) {
    world_.stop(moved);
    old.host = moved.settings.name.text;
    old.settings.peer_address = std::exchange(old.settings.moved_from, "");
    world_.history.copies.erase(&old);
    world_.set_partition(old, 1);
    world_.start(old);
    operator_.run_for(seconds(3));
    world_.set_partition(old, 0);
    operator_.run_until("the old directory of a moved member retreats",
                        [&] { return old.last_rule == Rule::unreached; });
  }

  // Forces `lagging` without a confirmation, and then the member that the refusal names.
  void force_beside(Machine& lagging, Machine& better) {
    world_.stop(better);
    better.load_time = rng_.duration({}, seconds(3));
    world_.start(better);
    better.load_time = {};
    world_.history.survivors = {&better};
    operator_.force(lagging, false);
    operator_.run_until("a force ends", [&] { return lagging.has_exited || lagging.is_running(); });
    world_.history.survivors.clear();
    if (lagging.has_exited) {
      lagging.settings.force = false;
      lagging.settings.confirmed_cluster = {};
      operator_.force(better, false);
      operator_.run_until("the best log can be forced", [&] { return better.is_running(); });
    }
  }

  void force_lagging_survivor() {
    const std::vector<Machine*> machines = shuffled();
    world_.stop(*machines[0]);
    operator_.run_for(seconds(3));
    for (Machine* machine : std::span(machines).subspan(2)) {
      world_.stop(*machine);
    }
    for (Machine* machine : members_) {
      machine->settings.force = machine->record.has_forced = false;  // An earlier flag is removed.
    }
    force_beside(*machines[0], *machines[1]);
  }

  // The members stay the same, so each is a voter. Returns them, the longest logs first.
  std::vector<Machine*> install_unequal_etcd_logs() {
    const std::uint64_t source_id = ++last_backup_id_;
    const std::vector<Machine*> machines = shuffled();
    for (std::size_t i = 0; i < machines.size(); ++i) {
      install_etcd_files(*machines[i], source_id, false);
      EtcdFiles& files = *machines[i]->etcd;
      files.committed = i <= machines.size() / 2 ? 9 : rng_.between(1, 9);
      files.log.resize(files.committed, EtcdEntry(files.log.front()));
    }
    world_.history.on_etcd_commit(*machines[0]->etcd);
    return machines;
  }

  // Runs all members but `lost`, and does what their messages say until they serve. Only further
  // faults can divide them between two conversions, so that one must be forced.
  void convert_without(const Machine& lost, bool has_faults) {
    std::vector<Machine*> others = members_;
    std::erase(others, &lost);
    if (has_faults) {
      operator_.run_with_faults(others);
    }
    const auto is_serving = [&](const Machine* machine) {
      return machine->is_running() && world_.view_of(*machine).is_current &&
             !machine->members().is_forming;
    };
    operator_.run_until("a majority of etcd's members comes to serve", [&] {
      Machine& machine = *rng_.pick(others);
      const bool is_stuck =
          world_.scheduler.now() - std::max(machine.last_rule_since, machine.changed_at) >
              seconds(20) &&
          std::ranges::none_of(others, is_serving);
      if (is_stuck && has_faults && machine.last_rule == Rule::stalled) {
        operator_.force(machine);
      } else if (is_stuck && machine.last_rule == Rule::await_etcd_members) {
        abandon(machine, lost);
      }
      return std::ranges::any_of(others, is_serving);
    });
    operator_.run_for(seconds(2));
  }

  void abandon(Machine& machine, const Machine& lost) {
    world_.trace("the operator abandons " + lost.host);
    world_.history.etcd_sources[lost.etcd->source_id].has_abandoned = true;
    world_.stop(machine);
    machine.settings.abandoned = {lost.host};
    world_.start(machine);
  }

  void convert_with_odd_member(Machine& odd, Machine& other) {
    (rng_.chance(500'000) ? odd.etcd->has_odd_keys : odd.etcd->has_odd_revision) = true;
    operator_.run_with_faults(members_);
    operator_.run_until("a difference is reported", [&] {
      return other.last_rule == Rule::odd_members || other.last_rule == Rule::differing_members;
    });
    for (const Machine* machine : members_) {
      require(
          !machine->etcd->is_fenced, "a difference changes nothing", [&] { return machine->host; });
    }
    abandon(other, odd);
    operator_.run_with_faults(members_);
  }

  void lose_converter() {
    std::ranges::for_each(members_, [&](Machine* machine) { world_.start(*machine); });
    const Duration deadline = world_.scheduler.now() + seconds(20);
    const auto await = [&](Rule rule) {
      auto found = members_.end();
      while ((found = std::ranges::find(members_, rule, &Machine::last_rule)) == members_.end()) {
        require(world_.scheduler.now() < deadline, "a conversion advances", [&] {
          return std::string(info_of(rule).name);
        });
        world_.scheduler.run_until(world_.scheduler.now() + Duration(50));
      }
      return *found;
    };
    Machine& converter = *await(Rule::convert);
    await(rng_.pick(std::array{Rule::convert, Rule::prepare, Rule::joined}));
    operator_.run_for(rng_.duration({}, std::chrono::milliseconds(1200)));
    rng_.chance(500'000) ? world_.stop(converter) : world_.set_partition(converter, 3);
    convert_without(converter, rng_.chance(500'000));
  }

  // The lost machines return when the operator repairs the cluster.
  void leave_damaged_etcd() {
    if (operator_.style != Style::initial_cluster) {
      return start_copies();
    }
    const std::vector<Machine*> machines = install_unequal_etcd_logs();
    const std::uint64_t damage = rng_.below(7);
    if (damage == 0) {
      const std::vector<Machine*> copies = make_copies();
      convert_without(*rng_.pick(machines), true);
      std::ranges::for_each(copies, [&](Machine* copy) { world_.install(*copy, {}); });
    } else if (damage == 1) {
      force_beside(*machines.back(), *machines.front());
    } else if (damage <= 3) {
      convert_with_odd_member(*machines[0], *machines[1]);
    } else {
      lose_converter();
    }
  }

  void install_etcd_files(Machine& machine, std::uint64_t source_id, bool is_restored) {
    const auto own = std::ranges::find(members_, &machine) - members_.begin();
    machine.settings = operator_.make_settings(machine.host, operator_.hosts);
    EtcdFiles files =
        make_etcd_files(source_id, machine.settings.members, static_cast<std::size_t>(own));
    files.is_restored = is_restored;
    world_.install(machine, {.etcd = files});
  }

  void run_etcd(std::uint64_t terms) {
    for (; terms > 0; --terms) {
      run_etcd_term(world_, members_);
    }
  }

  // Wherever graftd is down, a tool puts etcd back.
  void swap_with_faults() {
    const auto is_swapping = std::make_shared<bool>(true);
    for (Duration delay{}; delay < seconds(60); delay += rng_.duration({}, seconds(1))) {
      world_.scheduler.after(delay, [this, is_swapping] { run_etcd(*is_swapping ? 1 : 0); });
    }
    operator_.run_with_faults(members_);
    *is_swapping = false;
  }

  void leave_etcd() {
    if (operator_.style != Style::initial_cluster) {
      return restore();
    }
    const std::uint64_t source_id = ++last_backup_id_;
    for (Machine* machine : members_) {
      install_etcd_files(*machine, source_id, false);
    }
    if (rng_.chance(50'000)) {
      return lose_etcd_directories();
    }
    run_etcd(rng_.between(2, 40));
    if (rng_.chance(500'000)) {
      make_lists_stale();
    }
    if (rng_.chance(100'000)) {
      force_etcd_member();
    } else if (rng_.chance(200'000)) {
      take_fences_down(source_id);
    } else {
      swap_with_faults();
    }
  }

  // All members but one start on the wrong volume.
  void lose_etcd_directories() {
    const std::vector<Machine*> machines = shuffled();
    world_.start(*machines[0]);
    for (Machine* machine : std::span(machines).subspan(1)) {
      operator_.wipe(*machine);
      world_.start(*machine);
    }
    operator_.run_for(seconds(5));
    for (const Machine* machine : machines) {
      require(machine->cluster.text.empty(), "no empty cluster forms beside etcd's data", [&] {
        return machine->host;
      });
    }
    force_conversion(*machines[0]);
  }

  void force_etcd_member() {
    const std::vector<Machine*> machines = shuffled();
    operator_.wipe(*machines[0]);
    machines[0]->settings.may_create = false;
    force_conversion(*machines[1]);
  }

  void force_conversion(Machine& machine) {
    operator_.force(machine);
    operator_.run_until("a force on etcd's data ends",
                        [&] { return machine.is_running() || machine.has_exited; });
    operator_.run_with_faults(members_);
  }

  // The operator gives up in the middle of the conversion, and later tries again.
  void take_fences_down(std::uint64_t source_id) {
    for (Machine* machine : members_) {
      world_.start(*machine);
    }
    const Rule last = rng_.pick(std::array{Rule::fence, Rule::convert, Rule::run});
    const Duration deadline = world_.scheduler.now() + seconds(10);
    while (std::ranges::count(members_, last, &Machine::last_rule) == 0 &&
           world_.scheduler.now() < deadline) {
      world_.scheduler.run_until(world_.scheduler.now() + Duration(100));
    }
    stop_all();
    History::EtcdSource& source = world_.history.etcd_sources[source_id];
    source.has_served_as_graftd = false;
    for (Machine* machine : members_) {
      const bool has_run = !machine->cluster.text.empty() && !machine->record.has_obsolete_store();
      machine->etcd->is_fenced = has_run;
      source.is_forced = source.is_forced || has_run;
    }
    run_etcd(4);
    swap_with_faults();
  }

  void restore_with_etcdutl() {
    if (operator_.style != Style::initial_cluster) {
      return restore();
    }
    const std::uint64_t other_id = ++last_backup_id_;
    const std::uint64_t source_id = ++last_backup_id_;
    Machine* const skipped = rng_.chance(500'000) ? rng_.pick(members_) : nullptr;
    for (Machine* machine : members_) {
      if (machine != skipped) {
        install_etcd_files(*machine, source_id, true);
      } else if (rng_.chance(700'000)) {
        install_etcd_files(*machine, other_id, rng_.chance(500'000));
      }
    }
    if (skipped != nullptr && skipped->cluster.text.empty() && rng_.chance(400'000)) {
      std::vector<Machine*> others = members_;
      std::erase(others, skipped);
      operator_.run_with_faults(others);
      operator_.run_until("a restored majority serves", [&] { return operator_.leader(); });
      world_.start(*skipped);
      return await_exit(*skipped, "a member that was not restored exits");
    }
    if (skipped != nullptr) {
      for (Machine* machine : shuffled()) {
        world_.start(*machine);
        operator_.run_for(rng_.duration({}, std::chrono::milliseconds(250)));
      }
      operator_.run_until("a mixture of sources is refused", [&] {
        return std::ranges::all_of(members_, [&](const Machine* machine) {
          require(machine == skipped || !machine->etcd->is_fenced,
                  "a mixture of sources changes nothing",
                  [&] { return machine->host; });
          return machine == skipped || machine->has_exited;
        });
      });
      for (Machine* machine : members_) {
        install_etcd_files(*machine, source_id, true);
      }
    }
    operator_.run_with_faults(members_);
  }

  World& world_;
  Rng& rng_;
  Operator operator_;
  const std::vector<Machine*>& members_;
  std::uint64_t last_backup_id_ = 0;
};

}  // namespace

FormationResult simulate_formation(std::uint64_t seed,
                                   const std::function<void(const std::string&)>& on_trace_line) {
  World world(seed, on_trace_line);
  FormationResult result;
  try {
    Episodes(world).run();
  } catch (const InvariantViolation& violation) {
    result.violation = violation.what();
  }
  result.rule_counts = world.rule_counts;
  result.simulated = world.scheduler.now();
  return result;
}

}  // namespace graftd::sim::life_cycle
