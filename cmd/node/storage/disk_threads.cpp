#include "cmd/node/storage/disk_threads.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "core/base/ensure.hpp"
#include "store/values/file_cell.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <pthread.h>
#include <sys/resource.h>
#include <tuple>
#include <utility>

namespace graftd::node {
namespace {

// The pause between two attempts of a log write on a full disk.
constexpr auto log_retry_interval = std::chrono::milliseconds(200);
// The interval between free-space checks while no write arrives.
constexpr auto idle_check_interval = std::chrono::milliseconds(500);

constexpr auto synced_record_interval = std::chrono::milliseconds(100);

// The nice value of the snapshot thread, so that the event loop and the log writer run first. On
// Linux, setpriority() affects only the calling thread.
constexpr int niceness = 10;

// Each attempt of a large snapshot write briefly takes disk space from the log, so retries are
// rare.
constexpr std::chrono::milliseconds snapshot_backoff_min = std::chrono::seconds(1);
constexpr std::chrono::milliseconds snapshot_backoff_max = std::chrono::seconds(16);

// Limits the rate of statvfs() calls. Writes use little of the reserve in this time.
constexpr auto space_check_interval_min = std::chrono::milliseconds(20);

// Like load_all(), but holds only a batch in memory.
void verify_all(const std::vector<kv::Value>& values) {
  for (auto next = values.begin(); next != values.end();) {
    std::vector<kv::Value> batch;
    for (std::size_t bytes = 0; next != values.end() && bytes < kv::load_batch_bytes; ++next) {
      bytes += batch.emplace_back(*next).size();
    }
    store::values::load_all(batch);
  }
}

// The earlier chunks of a transfer hold the space, and only its end frees them. A repair must not
// keep the saves from the disk, because a compaction frees space only once it is saved.
bool can_be_given_up(const kv::SnapshotWrite& write) {
  if (const auto* chunk = std::get_if<kv::SnapshotChunk>(&write)) {
    return !chunk->first || chunk->state_bytes > 0;
  }
  return std::holds_alternative<kv::RestoredValues>(write);
}

// Returns an eighth of the reserve, or less if the volume is hardly larger than the reserve.
std::uint64_t recovery_margin(const std::string& path, std::uint64_t reserve_bytes) {
  std::error_code ignored;  // The capacity is then reported as unlimited.
  const std::uint64_t capacity = std::filesystem::space(path, ignored).capacity;
  return (std::clamp(capacity, reserve_bytes, 2 * reserve_bytes) - reserve_bytes) / 8;
}

}  // namespace

LogWriterThread::LogWriterThread(Callbacks callbacks)
    : callbacks_(std::move(callbacks)), thread_([this] { run(); }) {}

LogWriterThread::~LogWriterThread() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void LogWriterThread::submit(raft::LogWrite write, DoneCallback done) {
  {
    const std::lock_guard lock(mutex_);
    ensure(!job_.has_value(), "at most one log write is outstanding");
    job_ = Job{std::move(write), std::move(done)};
  }
  changed_.notify_one();
}

void LogWriterThread::post(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  task_ = std::move(task);
  changed_.notify_one();
}

void LogWriterThread::record_synced() {
  if (const auto now = std::chrono::steady_clock::now(); now >= next_record_) {
    next_record_ = now + synced_record_interval;
    callbacks_.record_synced();
  }
}

void LogWriterThread::run() {
  pthread_setname_np(pthread_self(), "graftd-log");
  check_space(/*out_of_space=*/false);
  while (std::optional<Job> job = next_job()) {
    const auto start = std::chrono::steady_clock::now();
    try {
      if (!write_with_retry(job->write)) {
        return;
      }
    } catch (const store::CorruptionError& error) {
      callbacks_.on_damage(error.what());
      continue;
    }
    check_space(/*out_of_space=*/false);
    job->done(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - start));
    record_synced();
    if (callbacks_.run_maintenance) {
      callbacks_.run_maintenance();
    }
  }
  callbacks_.record_synced();
}

// Retries while the disk is full. Returns false if the thread is stopped before the write succeeds.
bool LogWriterThread::write_with_retry(const raft::LogWrite& write) {
  while (!callbacks_.try_write(write)) {
    check_space(/*out_of_space=*/true);
    std::unique_lock lock(mutex_);
    if (changed_.wait_for(lock, log_retry_interval, [this] { return stopping_; })) {
      return false;
    }
  }
  return true;
}

// Waits for a write, checking the free space meanwhile. Returns nullopt once the thread is stopping
// and no write is pending.
std::optional<LogWriterThread::Job> LogWriterThread::next_job() {
  std::unique_lock lock(mutex_);
  const auto has_work = [this] { return stopping_ || job_ || task_; };
  while (!changed_.wait_for(lock, idle_check_interval, has_work) || task_) {
    const std::function<void()> task = std::exchange(task_, nullptr);
    lock.unlock();
    check_space(/*out_of_space=*/false);
    record_synced();
    if (task) {
      task();
    }
    lock.lock();
  }
  return std::exchange(job_, std::nullopt);
}

void LogWriterThread::check_space(bool out_of_space) const {
  if (callbacks_.check_space) {
    callbacks_.check_space(out_of_space);
  }
}

void ValueReaderThreads::submit(const kv::SharedValueLoad& load) {
  const bool is_small =
      load->values.size() <= 2 && load->values.front().size() < kv::load_batch_bytes;
  net::Worker* worker = &large_;
  if (load->is_urgent) {
    worker = &urgent_;
  } else if (is_small) {
    worker = &small_;
  }
  const bool accepted = worker->submit([this, queued = std::weak_ptr(load)] {
    const kv::SharedValueLoad wanted = queued.lock();
    if (wanted == nullptr) {
      return;
    }
    try {
      if (wanted->only_verifies) {
        verify_all(wanted->values);
      } else {
        store::values::load_all(wanted->values);
      }
      done_({wanted});
    } catch (const store::values::DamagedValueError& error) {
      on_damage_({integrity::Fault::values, error.what()});
      done_({.load = wanted, .has_failed = true});
    }
  });
  ensure(accepted, "a worker without limits accepts a task");
}

SnapshotWriterThread::SnapshotWriterThread(store::state::StateStore store,
                                           ValueFileBytes& file_bytes,
                                           DoneCallback done,
                                           DamageCallback on_damage)
    : store_(std::move(store)),
      file_bytes_(file_bytes),
      done_(std::move(done)),
      on_damage_(std::move(on_damage)) {
  const auto initialize = [this] {
    setpriority(PRIO_PROCESS, 0, niceness);
    run_maintenance();
  };
  // Each priority has its own queue, so this task does not take the place of the first write.
  const bool accepted = worker_.submit(initialize, net::Worker::Priority::high);
  ensure(accepted, "a new worker accepts a task");
}

void SnapshotWriterThread::submit(kv::SnapshotWrite write) {
  const bool accepted = worker_.submit([this, pending = std::optional(std::move(write))]() mutable {
    try {
      write_and_report(*pending);
    } catch (const store::state::DamageError& error) {
      on_damage_(error.damage);
      done_({.has_failed = true});
    }
    is_blocked_ = false;
    pending.reset();  // Frees a large write before the maintenance, which can take long.
    run_maintenance();
  });
  ensure(accepted, "at most one snapshot write is outstanding");
}

void SnapshotWriterThread::submit_other(std::function<void()> task) {
  const bool accepted = worker_.submit([this, task = std::move(task)] {
    task();
    done_({});
  });
  ensure(accepted, "at most one snapshot write is outstanding");
}

void SnapshotWriterThread::scrub(std::uint64_t bytes, const std::function<void(bool)>& done) {
  const auto step = [this, bytes, done] {
    check_files();
    try {
      const store::state::StateStore::ScrubResult result = store_.scrub(bytes);
      if (result.repaired_damage) {
        on_damage_({.fault = integrity::Fault::state_file,
                    .description = *result.repaired_damage,
                    .is_repaired = true});
      }
      done(result.is_complete);
    } catch (const store::state::DamageError& error) {
      on_damage_(error.damage);
      done(false);
    }
    if (has_unfinished_maintenance_) {
      run_maintenance();
    }
  };
  if (!worker_.submit(step, net::Worker::Priority::high)) {
    done(false);
  }
}

std::optional<std::string> SnapshotWriterThread::displaced_file() const {
  const std::lock_guard lock(mutex_);
  return displaced_file_;
}

void SnapshotWriterThread::check_files() {
  std::optional<std::string> displaced = store_.find_displaced_file();
  const std::lock_guard lock(mutex_);
  displaced_file_ = std::move(displaced);
}

void SnapshotWriterThread::set_disk_short(bool is_short) {
  is_disk_short_ = is_short;
  request_maintenance();
}

void SnapshotWriterThread::request_maintenance() {
  has_unfinished_maintenance_ = true;
  // If the queue is full, the task in it runs the maintenance.
  std::ignore = worker_.submit([this] { run_maintenance(); }, net::Worker::Priority::high);
}

void SnapshotWriterThread::write_and_report(const kv::SnapshotWrite& write) {
  const auto start = std::chrono::steady_clock::now();
  for (auto backoff = snapshot_backoff_min;;
       backoff = std::min(2 * backoff, snapshot_backoff_max)) {
    if (const std::optional<std::uint64_t> bytes = store_.try_write(write)) {
      const auto elapsed = std::chrono::steady_clock::now() - start;
      if (const auto* delta = std::get_if<kv::SnapshotDelta>(&write)) {
        saved_index_ = delta->metadata.position.index;
      }
      done_({std::chrono::duration_cast<Duration>(elapsed), *bytes});
      return;
    }
    check_files();
    if (can_be_given_up(write) && backoff > snapshot_backoff_min) {
      return done_({.lacks_space = true});
    }
    if (!can_be_given_up(write) && !is_disk_short_) {
      is_blocked_ = true;
    }
    try {
      while (store_.run_maintenance(0)) {
      }
    } catch (const store::state::DamageError& error) {
      on_damage_(error.damage);  // The write itself may still succeed.
    }
    // Only another attempt shows that a blocked member can accept writes again.
    if (!worker_.sleep_for(is_blocked_ ? snapshot_backoff_min : backoff)) {
      return;
    }
  }
}

void SnapshotWriterThread::run_maintenance() {
  constexpr std::uint64_t usual_min = store::state::StateStore::default_garbage_bytes_min;
  has_unfinished_maintenance_ = false;
  try {
    while (!worker_.should_yield() && store_.run_maintenance(is_disk_short_ ? 0 : usual_min)) {
    }
  } catch (const store::state::DamageError& error) {
    on_damage_(error.damage);
  }
  if (worker_.should_yield()) {
    has_unfinished_maintenance_ = true;
  }
  const store::state::ValueFiles::Usage usage = store_.value_usage();
  file_bytes_.linked = usage.file_bytes;
  file_bytes_.deleted = usage.deleted_bytes;
}

DiskSpaceMonitor::DiskSpaceMonitor(std::string path, std::uint64_t reserve_bytes)
    : path_(std::move(path)),
      reserve_bytes_(reserve_bytes),
      margin_bytes_(recovery_margin(path_, reserve_bytes)) {}

std::optional<replica::DiskSpaceChange> DiskSpaceMonitor::check(bool out_of_space,
                                                                bool is_snapshot_blocked) {
  const auto now = std::chrono::steady_clock::now();
  if (!out_of_space && reported_ != DiskSpace::none &&
      now - checked_at_ < space_check_interval_min) {
    return std::nullopt;
  }
  checked_at_ = now;
  const std::uint64_t free_bytes = cli::free_disk_bytes(path_);
  if (free_bytes != UINT64_MAX) {
    free_bytes_ = free_bytes;
  }
  const DiskSpace space = classify(out_of_space, is_snapshot_blocked, free_bytes);
  if (space == reported_) {
    return std::nullopt;
  }
  reported_ = space;
  return replica::DiskSpaceChange{.space = space, .free_bytes = free_bytes};
}

DiskSpace DiskSpaceMonitor::classify(bool out_of_space,
                                     bool is_snapshot_blocked,
                                     std::uint64_t free_bytes) const {
  if (out_of_space) {
    return DiskSpace::none;
  }
  const std::uint64_t required_bytes =
      reserve_bytes_ + delete_bytes_ + (reported_ == DiskSpace::enough ? 0 : margin_bytes_);
  return is_snapshot_blocked || free_bytes < required_bytes ? DiskSpace::low : DiskSpace::enough;
}

}  // namespace graftd::node
