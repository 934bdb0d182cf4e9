#include "test/simulation/simulator/store/real_storage.hpp"

#include "store/data_directory.hpp"
#include "store/failed_write.hpp"
#include "store/state/state.hpp"
#include "test/simulation/simulator/cluster/random.hpp"
#include "test/simulation/simulator/store/memory_disk.hpp"
#include "test/simulation/simulator/store/memory_vfs.hpp"
#include "test/simulation/simulator/store/value_damage.hpp"
#include "viz/raft/sim/violation.hpp"

#include <optional>
#include <string>
#include <utility>

namespace graftd {

namespace {

// Thrown where a real server would exit after a failed write.
struct ServerAborted {};

}  // namespace

// Replaces the production function (store/failed_write.hpp), which terminates the process.
void store::abort_on_failed_write(const std::string&, const std::exception&) {
  throw ServerAborted{};
}

}  // namespace graftd

namespace graftd::sim {

namespace {

// The WAL size that triggers a checkpoint. It is small so that checkpoints are frequent.
constexpr int sim_wal_pages = 20;
// Small, so that the state store collects garbage often.
constexpr std::uint64_t sim_garbage_bytes_min = 1;

// The approximate number of disk calls in a start. Crashes are scheduled within this range.
constexpr std::uint64_t calls_per_start = 80;
// The approximate number of disk calls in two small writes.
constexpr std::uint64_t calls_per_write = 12;

// The mean number of disk calls from a server's start to an injected fault; 0 for never.
struct DiskFaultRates {
  std::uint64_t failure_calls = 0;    // Until a call fails.
  std::uint64_t power_cut_calls = 0;  // Until the server crashes during a write.
};

// The production log store and state store of one simulated server, on a MemoryDisk.
class RealStorage final : public CorruptibleStorage {
 public:
  RealStorage(StorageSpec site, const DiskFaultRates& rates)
      : site_(std::move(site)),
        rng_(site_.seed),
        rates_(rates),
        disk_(rng_.next()),
        mounted_(disk_),
        directory_(disk_, mounted_) {}

  ~RealStorage() override { disk_.crash(); }

  OpenResult open(const ClusterId& cluster) override;
  std::optional<replica::RecoveredState> open_corrupted(const ClusterId& cluster) override;
  WriteResult write(const raft::LogWrite& write) override;
  WriteResult write(const kv::SnapshotWrite& write) override;
  void crash(const raft::LogWrite* write, const kv::SnapshotWrite* snapshot) override;

  void set_full(bool full) override {
    full_ = full;
    disk_.set_full(full);
  }

  void stop_faults() override {
    rates_ = {};
    disk_.fail_at(0);
    disk_.crash_at(0);
    fail_reads(0);
  }

  void damage_values() override {
    is_sabotaged_ = true;
    site_.coverage->add(Counter::damaged_values, damage_.inject(rng_));
  }

  void fail_reads(std::uint64_t percent) override {
    is_sabotaged_ |= percent > 0;
    disk_.read_errors()->percent = percent;
  }

  bool is_sabotaged() const override { return is_sabotaged_; }

  void revive(const kv::Value& value) override {
    site_.coverage->add(Counter::revived_values);
    damage_.revive(value);
  }

  bool has_lost_any(const std::vector<kv::KeyVersion>& versions) override {
    damage_.audit();
    return std::ranges::any_of(versions, std::bind_front(&ValueDamage::is_lost, &damage_));
  }

  WriteResult scrub() override;

  std::vector<replica::DamageFound> take_found_damage() override {
    return std::exchange(found_damage_, {});
  }

 private:
  void note_damage(const std::function<void()>& action);
  void scrub_state(std::uint64_t bytes);
  std::uint64_t random_call(std::uint64_t calls);
  replica::RecoveredState open_or_create_stores(const ClusterId& cluster);
  template <class Action>
  WriteResult attempt(const Action& action);
  bool write_snapshot(const kv::SnapshotWrite& write);
  void crash_and_restart();

  StorageSpec site_;
  Rng rng_;
  DiskFaultRates rates_;
  bool full_ = false;
  MemoryDisk disk_;
  MountedDisk mounted_;
  MemoryDirectory directory_;
  std::optional<store::state::Stores> stores_;
  ValueDamage damage_{disk_, {.node = site_.node, .storage_id = site_.storage_id}};
  bool is_sabotaged_ = false;
  std::vector<replica::DamageFound> found_damage_;
};

replica::RecoveredState RealStorage::open_or_create_stores(const ClusterId& cluster) {
  store::log::LogStore log =
      store::log::LogStore::exists(directory_)
          ? store::log::LogStore::open(directory_, site_.node, site_.last_incarnation)
          : store::log::LogStore::create(
                directory_,
                {cluster, site_.node, site_.storage_id, site_.last_incarnation},
                site_.initial_state);
  stores_ = store::state::open_stores(directory_, std::move(log));
  return stores_->release_recovered();
}

// Starts the stores, and retries whenever an injected crash interrupts the start. A server cannot
// start on a full disk, so the disk has space during the start, as if an operator had freed some.
Storage::OpenResult RealStorage::open(const ClusterId& cluster) {
  const auto recover = [&] {
    try {
      return open_or_create_stores(cluster);
    } catch (const store::StoreError& error) {
      throw InvariantViolation("a node recovers after a crash (D4)", error.what());
    }
  };
  if (is_sabotaged_) {
    damage_.audit();
  }
  disk_.set_full(false);
  for (;;) {
    const bool crash_during_start = rng_.chance(150'000);
    if (crash_during_start) {
      disk_.crash_at(rng_.between(1, calls_per_start));
    }
    OpenResult opened{.incarnation = {}, .recovered = recover()};
    opened.incarnation = stores_->log.identity().incarnation;
    disk_.crash_at(0);
    if (!disk_.has_crashed()) {
      const auto& damage = opened.recovered.damage;
      const bool is_explained =
          !damage || (is_sabotaged_ && damage->fault != integrity::Fault::unreadable);
      require(is_explained && opened.recovered.lost_incarnation == Incarnation{},
              "a crash is not taken for damage",
              [&] { return site_.node.text; });
      disk_.fail_at(random_call(rates_.failure_calls));
      disk_.crash_at(random_call(rates_.power_cut_calls));
      disk_.set_full(full_);
      return opened;
    }
    site_.coverage->add(Counter::interrupted_starts);
    crash_and_restart();
  }
}

std::optional<replica::RecoveredState> RealStorage::open_corrupted(const ClusterId& cluster) {
  site_.coverage->add(Counter::corruptions);
  disk_.set_full(false);
  disk_.inject_corruption();
  std::optional<replica::RecoveredState> found;
  try {
    found = open_or_create_stores(cluster);
    site_.coverage->add(Counter::harmless_corruptions);
  } catch (const store::StoreError&) {
    // The stores detected the corruption. This directory is not opened again.
  }
  crash_and_restart();
  return found;
}

// Returns a random call number with a mean of about `calls`, or 0 (never) if `calls` is 0.
std::uint64_t RealStorage::random_call(std::uint64_t calls) {
  return calls == 0 ? 0 : rng_.between(1, 2 * calls);
}

// Runs `action`, a write that returns false if the disk is full, and classifies the outcome. Checks
// that the server does not continue after a failed disk call, because a retried fsync can succeed
// although the data is lost.
template <class Action>
WriteResult RealStorage::attempt(const Action& action) {
  bool done = false;
  try {
    done = action();
  } catch (const ServerAborted&) {
    site_.coverage->add(Counter::disk_error_exits);
    return WriteResult::failed;
  } catch (const std::runtime_error& error) {
    const auto* found = dynamic_cast<const store::state::DamageError*>(&error);
    const bool must_reload = site_.has_faulty_memory && found != nullptr &&
                             found->damage.fault == integrity::Fault::memory;
    require(disk_.has_failed() || disk_.has_crashed() || must_reload,
            "intact files are not reported as damaged",
            [&] { return error.what(); });
    return WriteResult::failed;
  }
  require(
      !disk_.has_failed(), "a node exits after a disk error (D2)", [&] { return site_.node.text; });
  if (disk_.has_crashed()) {
    site_.coverage->add(Counter::crashes_during_write);
    return WriteResult::failed;
  }
  return done ? WriteResult::done : WriteResult::no_space;
}

WriteResult RealStorage::write(const raft::LogWrite& write) {
  return attempt([&] {
    const bool done = stores_->log.try_write(write);
    if (done) {
      stores_->log.run_maintenance(sim_wal_pages);
      if (rng_.chance(200'000)) {
        stores_->log.record_synced();
      }
      if (rng_.chance(20'000)) {
        const std::string damage = stores_->log.scrub(rng_.skewed(100, 100'000)).damage;
        if (!damage.empty()) {
          throw store::CorruptionError(damage);
        }
      }
    }
    return done;
  });
}

// The description is replaced, because its path differs between two runs of a seed.
void RealStorage::note_damage(const std::function<void()>& action) {
  try {
    action();
  } catch (const store::state::DamageError& error) {
    if (!is_sabotaged_ || error.damage.fault != integrity::Fault::values) {
      throw;
    }
    found_damage_.push_back({error.damage.fault, "simulated"});
  }
}

void RealStorage::scrub_state(std::uint64_t bytes) {
  const std::optional<std::string> repaired = stores_->state.scrub(bytes).repaired_damage;
  if (repaired && !is_sabotaged_) {
    throw store::CorruptionError(*repaired);
  }
  if (repaired) {
    found_damage_.push_back(
        {.fault = integrity::Fault::state_file, .description = "simulated", .is_repaired = true});
  }
}

WriteResult RealStorage::scrub() {
  const std::uint64_t errors_before = disk_.read_errors()->count;
  const WriteResult result = attempt([&] {
    note_damage([&] { scrub_state(rng_.skewed(1000, 100'000)); });
    return true;
  });
  if (result != WriteResult::failed && disk_.read_errors()->count > errors_before) {
    damage_.audit();
  }
  return result;
}

// Writes the snapshot and then runs maintenance, like SnapshotWriterThread
// (cmd/node/storage/disk_threads.hpp).
bool RealStorage::write_snapshot(const kv::SnapshotWrite& write) {
  const bool is_written = stores_->state.try_write(write).has_value();
  note_damage([&] {
    while (stores_->state.run_maintenance(full_ ? 0 : sim_garbage_bytes_min)) {
    }
    if (rng_.chance(200'000)) {
      scrub_state(rng_.skewed(100, 100'000));
    }
  });
  return is_written;
}

// An audit is slow, so it runs only after a read error, and before a write that would hide a loss.
WriteResult RealStorage::write(const kv::SnapshotWrite& write) {
  const auto* restored = std::get_if<kv::RestoredValues>(&write);
  if (restored != nullptr || (is_sabotaged_ && replacement_in(write) != nullptr)) {
    damage_.audit();
  }
  const std::uint64_t errors_before = disk_.read_errors()->count;
  const WriteResult result = attempt([&] { return write_snapshot(write); });
  if (result != WriteResult::failed && disk_.read_errors()->count > errors_before) {
    damage_.audit();
  }
  if (result == WriteResult::done && restored != nullptr) {
    site_.coverage->add(Counter::restored_values, restored->values.size());
  }
  return result;
}

// An idle server sometimes shuts down cleanly. Otherwise, the pending writes are usually started in
// random order, with a crash scheduled at a random disk call.
void RealStorage::crash(const raft::LogWrite* write, const kv::SnapshotWrite* snapshot) {
  if (!stores_) {
    return;
  }
  const bool idle = write == nullptr && snapshot == nullptr;
  const bool is_healthy = !disk_.has_failed() && !disk_.has_crashed();
  if (idle && is_healthy && rng_.chance(250'000)) {
    stores_.reset();  // A clean shutdown.
    site_.coverage->add(Counter::clean_shutdowns);
  }
  if (!idle && is_healthy && rng_.chance(700'000)) {
    disk_.crash_at(rng_.between(1, calls_per_write));
    const bool log_first = rng_.chance(500'000);
    for (const bool is_log : {log_first, !log_first}) {
      if (is_log && write != nullptr) {
        attempt([&] { return stores_->log.try_write(*write); });
      } else if (!is_log && snapshot != nullptr) {
        attempt([&] { return write_snapshot(*snapshot); });
      }
      if (disk_.has_failed()) {
        break;
      }
    }
  }
  crash_and_restart();
}

// Crashes the disk before destroying the stores, so that their destructors cannot write to it.
void RealStorage::crash_and_restart() {
  disk_.crash();
  site_.coverage->add(Counter::torn_files, disk_.last_crash_tore_write() ? 1 : 0);
  stores_.reset();
  found_damage_.clear();
  disk_.restart();
}

}  // namespace

StorageFactory real_storage(std::uint64_t seed) {
  install_memory_vfs(seed);
  Rng rng(seed * 0x94d049bb133111ebU + 5);
  const DiskFaultRates rates{
      .failure_calls = rng.chance(500'000) ? rng.skewed(3000, 300'000) : 0,
      .power_cut_calls = rng.chance(500'000) ? rng.skewed(1000, 100'000) : 0};
  return [rates](StorageSpec site) -> std::unique_ptr<CorruptibleStorage> {
    return std::make_unique<RealStorage>(std::move(site), rates);
  };
}

}  // namespace graftd::sim
