#include "cmd/node/disk_threads.hpp"

#include "core/ensure.hpp"
#include "store/failed_write.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <pthread.h>
#include <stdexcept>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <utility>

namespace graftd {
namespace {

// Between two attempts of a write that finds no space, and between two looks when nothing is
// written.
constexpr auto attempt_interval = std::chrono::milliseconds(200);
constexpr auto look_interval = std::chrono::milliseconds(500);

// Of the scale of `nice`: the loop and the log come first. On Linux it is this thread's alone.
constexpr int niceness = 10;

// An attempt of a large write takes space from the log for a moment, so it is not tried often.
constexpr std::chrono::milliseconds attempt_interval_min = std::chrono::seconds(1);
constexpr std::chrono::milliseconds attempt_interval_max = std::chrono::seconds(16);

// At most this often, whatever is written: little of the reserve goes in this time.
constexpr auto space_look_interval = std::chrono::milliseconds(20);

bool holds_log(const std::string& directory) {
  return access((directory + "/raft.db").c_str(), F_OK) == 0;
}

}  // namespace

std::uint64_t free_bytes_of(const std::string& path) {
  struct statvfs facts {};

  if (statvfs(path.c_str(), &facts) != 0) {
    return std::numeric_limits<std::uint64_t>::max();
  }
  return std::uint64_t{facts.f_bavail} * facts.f_frsize;
}

DiskThread::DiskThread(Work work) : work_(std::move(work)), thread_([this] { run(); }) {}

DiskThread::~DiskThread() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void DiskThread::submit(Write write, Done done) {
  {
    const std::lock_guard lock(mutex_);
    ensure(!job_.has_value(), "one write at a time");
    job_ = Job{std::move(write), std::move(done)};
  }
  changed_.notify_one();
}

void DiskThread::run() {
  pthread_setname_np(pthread_self(), "graftd-log");
  look(false);
  while (std::optional<Job> job = next()) {
    const auto start = std::chrono::steady_clock::now();
    if (!write_when_there_is_space(job->write)) {
      return;
    }
    look(false);
    job->done(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - start));
    if (work_.tidy) {
      work_.tidy();
    }
  }
}

// False: it is not written, because the node ends first.
bool DiskThread::write_when_there_is_space(const Write& write) {
  while (!work_.write(write)) {
    look(true);
    std::unique_lock lock(mutex_);
    if (changed_.wait_for(lock, attempt_interval, [this] { return stopping_; })) {
      return false;
    }
  }
  return true;
}

std::optional<DiskThread::Job> DiskThread::next() {
  std::unique_lock lock(mutex_);
  while (
      !changed_.wait_for(lock, look_interval, [this] { return stopping_ || job_.has_value(); })) {
    lock.unlock();
    look(false);
    lock.lock();
  }
  return std::exchange(job_, std::nullopt);
}

void DiskThread::look(bool refused) const {
  if (work_.look) {
    work_.look(refused);
  }
}

StateThread::StateThread(StateStore store, Done done)
    : store_(std::move(store)), done_(std::move(done)) {
  const auto initialize = [this] {
    setpriority(PRIO_PROCESS, 0, niceness);
    run_maintenance();
  };
  // Each priority has its own queue, so this task does not take the place of the first write.
  const bool accepted = worker_.submit(initialize, Worker::Priority::high);
  ensure(accepted, "a new worker accepts a task");
}

void StateThread::submit(StateWrite write) {
  const bool accepted = worker_.submit([this, pending = std::optional(std::move(write))]() mutable {
    write_and_report(*pending);
    pending.reset();  // Frees a large write before the maintenance, which can take long.
    run_maintenance();
  });
  ensure(accepted, "one write of the state at a time");
}

void StateThread::write_and_report(const StateWrite& write) {
  const auto start = std::chrono::steady_clock::now();
  for (auto pause = attempt_interval_min;; pause = std::min(2 * pause, attempt_interval_max)) {
    if (const std::optional<std::uint64_t> bytes = store_.write_if_space(write)) {
      const auto elapsed = std::chrono::steady_clock::now() - start;
      done_({std::chrono::duration_cast<Duration>(elapsed), *bytes});
      return;
    }
    if (!worker_.sleep_for(pause)) {
      return;
    }
  }
}

void StateThread::run_maintenance() {
  while (!worker_.should_yield() && store_.tidy()) {
  }
}

SpaceWatch::SpaceWatch(std::string path, std::uint64_t reserve_bytes)
    : path_(std::move(path)), reserve_bytes_(reserve_bytes), has_log_(holds_log(path_)) {}

std::optional<SpaceLeft> SpaceWatch::look(bool refused) {
  const auto now = std::chrono::steady_clock::now();
  if (!refused && told_ != DiskSpace::none && now - looked_ < space_look_interval) {
    return std::nullopt;
  }
  looked_ = now;
  if (has_log_ && !holds_log(path_)) {
    stop_on_failed_write(path_,
                         std::runtime_error("the log was deleted while this node was running, so "
                                            "new writes would be lost at the next restart"));
  }
  const std::uint64_t free_bytes = free_bytes_of(path_);
  const DiskSpace space = judge(refused, free_bytes);
  if (space == told_) {
    return std::nullopt;
  }
  told_ = space;
  return SpaceLeft{.space = space, .free_bytes = free_bytes};
}

DiskSpace SpaceWatch::judge(bool refused, std::uint64_t free_bytes) const {
  if (refused) {
    return DiskSpace::none;
  }
  const std::uint64_t wanted = told_ == DiskSpace::enough ? reserve_bytes_ : 2 * reserve_bytes_;
  return free_bytes < wanted ? DiskSpace::low : DiskSpace::enough;
}

std::function<void(bool refused)> watch_space(const std::string& path,
                                              std::uint64_t reserve_bytes,
                                              std::function<void(const SpaceLeft&)> tell) {
  return [watch = SpaceWatch(path, reserve_bytes), tell = std::move(tell)](bool refused) mutable {
    if (const std::optional<SpaceLeft> news = watch.look(refused)) {
      tell(*news);
    }
  };
}

}  // namespace graftd
