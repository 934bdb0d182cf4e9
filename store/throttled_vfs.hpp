#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

namespace graftd::store {

// Returns the name of a SQLite VFS that wraps the default one and fsyncs a file after every
// `sync_step_bytes` written, instead of only at the end. The step grows during a very large write.
// Pass the name to the Database constructor. The first call registers the VFS.
//
// One large fsync of a snapshot would fill the disk's queue and delay the fsyncs of the Raft log,
// for which clients wait. With small steps, the log waits for one step at most. Additional fsyncs
// are always safe; if one fails, the write fails.
const char* throttled_vfs();

// The number of bytes after which the throttled VFS fsyncs a file, unless the write is very large.
constexpr int sync_step_bytes = 64 * 1024;
// The most bytes that the throttled VFS writes between two fsyncs. The step grows toward this limit
// once a write exceeds 4 MiB. Small steps are several times slower, so a node with a large backlog
// would otherwise fall behind until its Raft log is full.
constexpr int sync_step_bytes_max = 1024 * 1024;

// Makes the intermediate fsyncs of one write to one file, for throttled_vfs() and for value files.
class SyncPacer {
 public:
  // Counts `bytes` as written. If that completes a step, calls `sync` and may then sleep.
  void on_written(std::int64_t bytes, const std::function<void()>& sync);

 private:
  std::int64_t step_bytes() const;

  std::int64_t unsynced_bytes_ = 0;
  std::int64_t written_bytes_ = 0;
};

// Slows down the current thread's writes through throttled_vfs() for the lifetime of the object.
// After each intermediate fsync, the thread sleeps `sleep_factor` times as long as that fsync took,
// which leaves the disk to the Raft log most of the time. Instances must not be nested.
class ScopedThrottle {
 public:
  // Makes this thread's writes through throttled_vfs() sleep after each intermediate fsync. The
  // sleeps total at most `sleep_budget`, so that a very large write is not delayed much; after
  // that, writes continue without pauses.
  explicit ScopedThrottle(std::chrono::nanoseconds sleep_budget = std::chrono::seconds(1));
  // Ends the throttling: this thread's writes no longer sleep after an fsync.
  ~ScopedThrottle();
  ScopedThrottle(const ScopedThrottle&) = delete;
  ScopedThrottle& operator=(const ScopedThrottle&) = delete;

  // Returns the total time that throttled writes have slept since this object was created. Call it
  // on the thread that created the object.
  std::chrono::nanoseconds time_slept() const;

  // The ratio of each sleep to the duration of the fsync before it.
  static constexpr int sleep_factor = 2;

 private:
  std::chrono::nanoseconds sleep_budget_;
};

// Makes the current thread's writes through throttled_vfs() use steps of `sync_step_bytes_max` for
// the lifetime of the object. Use it when throughput matters more than the latency of the Raft log.
// Instances must not be nested.
class ScopedBulkWrite {
 public:
  ScopedBulkWrite();
  ~ScopedBulkWrite();
  ScopedBulkWrite(const ScopedBulkWrite&) = delete;
  ScopedBulkWrite& operator=(const ScopedBulkWrite&) = delete;
};

}  // namespace graftd::store
