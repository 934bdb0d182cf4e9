#include "test/simulation/simulator/formation/rollback.hpp"

#include "core/kv/command.hpp"
#include "core/raft/state.hpp"
#include "viz/raft/sim/violation.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace graftd::sim::life_cycle {

namespace {

class MajorityRollback {
 public:
  MajorityRollback(World& world, Operator& admin, const std::vector<Machine*>& members)
      : world_(world), admin_(admin), members_(members), cluster_(members.front()->cluster) {}

  void run() {
    Rng& rng = world_.rng;
    const std::size_t count = rng.between((members_.size() + 1) / 2, members_.size());
    const std::span restored = std::span(members_).first(count);
    const std::span others = std::span(members_).subspan(count);
    const std::vector<Directory> copies = take_copies(restored);
    admin_.run_for(std::chrono::seconds(2));

    const bool others_are_away = rng.chance(500'000);
    if (others_are_away) {
      for (Machine* machine : others) {
        rng.chance(500'000) ? world_.stop(*machine) : world_.set_partition(*machine, 1);
      }
    }
    for (std::size_t i = 0; i < count; ++i) {
      world_.install(*restored[i], copies[i]);
    }
    world_.trace("a majority is rolled back");
    const auto is_watching = std::make_shared<bool>(true);
    watch_for_detection(is_watching);
    for (Machine* machine : restored) {
      world_.start(*machine);
    }
    admin_.run_for(rng.skewed_duration({}, std::chrono::seconds(6)));
    admin_.run_with_faults(members_);
    admin_.run_for(std::chrono::seconds(10));
    *is_watching = false;

    require_writes_kept();
    require_leader_or_advice();
    force_survivor();
  }

 private:
  using Keys = std::set<std::string>;

  // A cold copy lacks the next start, which the peers record. A live copy has every start.
  std::vector<Directory> take_copies(std::span<Machine* const> machines) {
    const std::uint64_t live_ppm = world_.rng.pick(std::array{0U, 0U, 500'000U, 1'000'000U});
    std::vector<Directory> copies;
    for (Machine* machine : machines) {
      if (!world_.rng.chance(live_ppm)) {
        world_.stop(*machine);
      }
      copies.push_back(world_.copy_directory(*machine));
      admin_.settle();
    }
    return copies;
  }

  // Returns the keys of the acknowledged writes that the disk of `machine` has.
  Keys stored_keys(const Machine& machine) const {
    Disk disk = machine.node->disk();
    const replica::RecoveredState stored = disk.recover();
    Keys in_log;
    for (const Entry& entry : stored.entries) {
      const std::optional<kv::Command> command = kv::decode_command(entry.payload);
      if (const auto* put = command ? std::get_if<kv::Put>(&*command) : nullptr) {
        in_log.insert(put->pairs.front().key);
      }
    }
    Keys keys;
    for (const std::string& key : world_.history.clusters.at(cluster_).keys) {
      if (in_log.contains(key) || stored.snapshot.state_machine.find(key) != nullptr) {
        keys.insert(key);
      }
    }
    return keys;
  }

  Keys keys_on_any_disk() const {
    Keys keys;
    for (const Machine* machine : members_) {
      keys.merge(stored_keys(*machine));
    }
    return keys;
  }

  bool knows_of_majority(const Machine& machine) const {
    return machine.is_running() && world_.view_of(machine).is_majority_rolled_back;
  }

  bool has_quarantined_majority(const Machine& machine) const {
    if (!machine.is_running()) {
      return false;
    }
    const auto quarantined = std::ranges::count_if(members_, [&](const Machine* other) {
      return machine.node->replica().raft().is_quarantined(other->settings.name);
    });
    return 2 * quarantined >= std::ssize(members_);
  }

  // A message takes longer than this interval, so no disk changes between the detection and the
  // moment at which the keys are noted.
  void watch_for_detection(const std::shared_ptr<bool>& is_watching) {
    world_.scheduler.after(Duration(500), [this, is_watching] {
      if (!*is_watching) {
        return;
      }
      if (std::ranges::none_of(members_, [this](const Machine* machine) {
            return has_quarantined_majority(*machine);
          })) {
        watch_for_detection(is_watching);
        return;
      }
      world_.trace("the rollback of a majority is detected");
      keys_at_detection_ = keys_on_any_disk();
    });
  }

  void require_writes_kept() const {
    const Keys kept = keys_on_any_disk();
    for (const std::string& key : keys_at_detection_) {
      require(kept.contains(key), "no write is erased after a rollback was detected", [&] {
        return key;
      });
    }
  }

  void require_leader_or_advice() const {
    std::size_t rolled_back = 0;
    for (const Machine* machine : members_) {
      const formation::View view = world_.view_of(*machine);
      if (!view.is_running || view.has_leader || view.is_majority_rolled_back) {
        return;
      }
      rolled_back += view.is_rolled_back ? 1U : 0U;
    }
    require(2 * rolled_back >= members_.size(),
            "a cluster that a rollback has stopped says so",
            [&] { return cluster_.text; });
  }

  void force_survivor() {
    Machine& survivor = **std::ranges::max_element(
        members_, {}, [this](const Machine* machine) { return stored_keys(*machine).size(); });
    const Keys expected = stored_keys(survivor);
    for (Machine* machine : members_) {
      machine->settings.force = machine->record.has_forced = false;  // An earlier flag is removed.
    }
    const bool others_know = std::ranges::any_of(members_, [&](const Machine* machine) {
      return machine != &survivor && knows_of_majority(*machine);
    });
    if (others_know) {
      admin_.force(survivor, /*is_confirmed=*/false);
      admin_.run_until("a force beside a rolled-back majority is refused", [&] {
        return survivor.has_exited && survivor.last_rule == formation::Rule::rolled_back_majority;
      });
    }
    for (Machine* machine : members_) {
      world_.stop(*machine);
    }
    admin_.force(survivor, /*is_confirmed=*/false);
    admin_.run_until("the survivor has its writes", [&] {
      return survivor.is_running() && survivor.cluster != cluster_ &&
             std::ranges::all_of(expected, [&](const std::string& key) {
               return survivor.node->replica().store().find(key) != nullptr;
             });
    });
    for (Machine* machine : members_) {
      if (machine != &survivor) {
        admin_.wipe(*machine);
        machine->settings.may_create = false;
      }
    }
  }

  World& world_;
  Operator& admin_;
  const std::vector<Machine*>& members_;
  ClusterId cluster_;
  Keys keys_at_detection_;
};

}  // namespace

void roll_back_majority(World& world, Operator& admin, const std::vector<Machine*>& members) {
  MajorityRollback(world, admin, members).run();
}

}  // namespace graftd::sim::life_cycle
