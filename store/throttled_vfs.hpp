#pragma once

#include <chrono>

namespace graftd::store {

// The name of a VFS of SQLite: the files of the default one, but what is written to a file is
// synced each `paced_bytes`, and not all of it at the end; a large write in larger steps.
//
// A large write in the background would fill the disk's queue for as long as its sync takes, and
// each sync of the log, on which clients wait, would stand behind it. In steps it stands behind
// one of them at most. To sync more often than SQLite asks for is always safe; a sync that fails
// fails the write.
const char* throttled_vfs();

constexpr int sync_step_bytes = 64 * 1024;
// Small steps take several times as long for the same bytes. Who is behind has much to write, and
// must catch up: the log waits for it, and is full some day.
constexpr int sync_step_bytes_max = 1024 * 1024;

// While one lives, its thread rests after each step, `rest_factor` times as long as the step's sync
// took: what waits for the disk has it to itself for most of the time. All rests together are
// `at_most`, so that a write of everything, or a stop that waits for one, is not much longer.
class ScopedThrottle {
 public:
  explicit ScopedThrottle(std::chrono::nanoseconds sleep_budget = std::chrono::seconds(1));
  ~ScopedThrottle();
  ScopedThrottle(const ScopedThrottle&) = delete;
  ScopedThrottle& operator=(const ScopedThrottle&) = delete;

  std::chrono::nanoseconds time_slept() const;

  static constexpr int sleep_factor = 2;

 private:
  std::chrono::nanoseconds sleep_budget_;
};

}  // namespace graftd::store
