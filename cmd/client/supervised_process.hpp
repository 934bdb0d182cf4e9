#pragma once

#include "cmd/cli/system/subprocess.hpp"
#include "core/base/types.hpp"

#include <optional>
#include <string>
#include <vector>

namespace graftd::client {

// Returns the current time on CLOCK_BOOTTIME, a monotonic clock that keeps running while the
// machine is suspended.
Instant boottime_now();

// A child process that must not outlive a lease. The child receives SIGTERM when a third of the
// lease's TTL is left, and SIGKILL when a tenth is left. A watchdog process in its own session
// sends these signals based on the clock alone, so they arrive even if this process is paused or
// killed. All Instants are readings of boottime_now(). Not thread-safe.
class SupervisedProcess {
 public:
  // Starts the watchdog and `program`. `ttl` is the lease's full TTL, and `lease_expiry`
  // is when the lease expires unless it is renewed. If the program cannot be started, wait()
  // returns 127. Throws std::runtime_error if the watchdog cannot be started.
  SupervisedProcess(cli::SpawnOptions program, Duration ttl, Instant lease_expiry);
  // Blocks until the program and the watchdog have exited.
  ~SupervisedProcess();
  SupervisedProcess(const SupervisedProcess&) = delete;
  SupervisedProcess& operator=(const SupervisedProcess&) = delete;

  // Moves the watchdog's SIGTERM and SIGKILL deadlines to match the new `lease_expiry`. Call it
  // after each successful renewal of the lease.
  void extend_deadlines(Instant lease_expiry);
  // Sends SIGTERM to the program immediately, and has the watchdog send SIGKILL about a second
  // later if the program is still running. Does not wait. Call it when the lease is lost.
  void terminate();
  // Sends `signal` to the program's process group, or only to the program if standard input is a
  // terminal. Does nothing once wait() has returned an exit code.
  void send_signal(int signal);

  // Waits up to `timeout` for the program to exit and returns its exit code (128 plus the signal
  // number if it was killed). Returns nullopt if the program is still running. A signal delivered
  // to this process ends the wait early.
  std::optional<int> wait(Duration timeout);

 private:
  struct Deadlines;

  const Duration ttl_;
  const bool new_process_group_;
  Deadlines* deadlines_ = nullptr;  // In memory that is shared with the watchdog.
  pid_t child_pid_ = -1;
  pid_t watchdog_pid_ = -1;
  int pidfd_ = -1;  // Becomes readable when the program has exited.
  std::optional<int> exit_code_;
};

}  // namespace graftd::client
