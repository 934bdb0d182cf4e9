#pragma once

#include <cstdint>

// A SQLite VFS that injects disk faults, for crash recovery tests.

namespace graftd::test {

// The fault that the failing disk injects.
enum class DiskFault {
  // The process exits, and a random subset of the unsynced sectors is lost.
  power_cut,
  // The process exits, and all unsynced data is lost.
  power_cut_lose_all,
  // The process exits, and all written data survives, as after SIGKILL.
  killed,
  // One fsync fails and the file's unsynced data is lost. The next fsync succeeds, as on Linux.
  failed_sync,
  // One write fails with SQLITE_FULL.
  failed_write,
  // Every write fails with SQLITE_FULL until free_disk_space() is called.
  no_space,
  // One write, fsync or truncate fails with an I/O error. A failed fsync loses the unsynced data.
  failed_call,
  // Every write, fsync and truncate from then on fails with an I/O error. A failed fsync loses the
  // unsynced data.
  failed_calls,
};

// Makes the failing disk the default SQLite VFS of this process. `fault` occurs at call number
// `fail_at`, counting from 1 only the write, fsync and truncate calls that this fault applies to.
// `seed` determines which sectors a power cut loses. The VFS cannot be removed or reconfigured, so
// call this function once, in a child process.
void install_failing_disk(DiskFault fault, std::uint64_t fail_at, std::uint64_t seed);

// Returns true if the fault has occurred. Returns false if no failing disk is installed.
bool disk_has_failed();
// Returns the number of calls so far that the fault applies to. Requires install_failing_disk().
std::uint64_t disk_call_count();
// Ends a no_space fault, so that later writes succeed.
void free_disk_space();

// The exit code of a process that a simulated power cut or kill has ended.
constexpr int power_cut_exit_code = 42;
// The exit code of a test child that was about to acknowledge a write after a disk failure.
constexpr int ack_after_failure_exit_code = 43;

}  // namespace graftd::test
