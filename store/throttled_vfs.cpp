#include "store/throttled_vfs.hpp"

#include "store/vfs_shim.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <thread>

namespace graftd::store {

namespace {

using std::chrono::nanoseconds;
using std::chrono::steady_clock;

// Nonzero only within a ScopedThrottle. It is thread-local because SQLite passes no context from
// the caller to a VFS.
thread_local nanoseconds sleep_budget_left{};
// True only within a ScopedBulkWrite.
thread_local bool is_bulk_write = false;

class ThrottledFile : public FileShim {
 public:
  using FileShim::FileShim;

  int write(std::string_view bytes, std::int64_t offset) override {
    int code = FileShim::write(bytes, offset);
    if (code == SQLITE_OK) {
      pacer_.on_written(std::ssize(bytes),
                        [&] { code = FileShim::sync(SQLITE_SYNC_NORMAL | SQLITE_SYNC_DATAONLY); });
    }
    return code;
  }

  int sync(int flags) override {
    pacer_ = {};
    return FileShim::sync(flags);
  }

 private:
  SyncPacer pacer_;
};

std::unique_ptr<FileShim> make_throttled_shim(sqlite3_file& real, bool /*is_wal*/) {
  return std::make_unique<ThrottledFile>(real);
}

}  // namespace

std::int64_t SyncPacer::step_bytes() const {
  if (is_bulk_write) {
    return sync_step_bytes_max;
  }
  constexpr std::int64_t ramp_up_bytes = 4 * 1024 * 1024;
  const std::int64_t excess = std::max<std::int64_t>(0, written_bytes_ - ramp_up_bytes);
  return std::min<std::int64_t>(sync_step_bytes + excess / 8, sync_step_bytes_max);
}

void SyncPacer::on_written(std::int64_t bytes, const std::function<void()>& sync) {
  unsynced_bytes_ += bytes;
  written_bytes_ += bytes;
  if (unsynced_bytes_ < step_bytes()) {
    return;
  }
  const auto started_at = steady_clock::now();
  unsynced_bytes_ = 0;
  sync();
  const nanoseconds elapsed = steady_clock::now() - started_at;
  const nanoseconds delay = std::min(elapsed * ScopedThrottle::sleep_factor, sleep_budget_left);
  sleep_budget_left -= delay;
  std::this_thread::sleep_for(delay);
}

ScopedThrottle::ScopedThrottle(nanoseconds sleep_budget) : sleep_budget_(sleep_budget) {
  sleep_budget_left = sleep_budget;
}

ScopedThrottle::~ScopedThrottle() { sleep_budget_left = nanoseconds::zero(); }

nanoseconds ScopedThrottle::time_slept() const { return sleep_budget_ - sleep_budget_left; }

ScopedBulkWrite::ScopedBulkWrite() { is_bulk_write = true; }

ScopedBulkWrite::~ScopedBulkWrite() { is_bulk_write = false; }

const char* throttled_vfs() { return register_shim_vfs("paced", make_throttled_shim); }

}  // namespace graftd::store
