#pragma once

#include "cmd/client/subprocess.hpp"
#include "core/types.hpp"

#include <optional>
#include <string>
#include <vector>

namespace graftd::client {

// On a clock that also counts while the machine sleeps.
Instant boottime_now();

// A program that must not go on when a lease has ended: it is told to end (SIGTERM) when a third of
// the lease's time is left, and killed when a tenth is. This process may be stopped by then, or
// dead; so a guard sees to it, a process in a session of its own, which only looks at the clock.
class SupervisedProcess {
 public:
  // `time` is what a lease lasts, `ends` when this one does.
  SupervisedProcess(const std::vector<std::string>& argv,
                    const EnvVars& env_vars,
                    Duration ttl,
                    Instant lease_expiry);
  // Waits for the program.
  ~SupervisedProcess();
  SupervisedProcess(const SupervisedProcess&) = delete;
  SupervisedProcess& operator=(const SupervisedProcess&) = delete;

  // The lease was renewed.
  void extend_deadlines(Instant lease_expiry);
  // It is lost.
  void terminate();
  // To the program and all that it has started.
  void send_signal(int signal);

  // Its exit code, as a shell has it; nothing: it runs on. A signal that comes ends the waiting.
  std::optional<int> wait(Duration timeout);

 private:
  struct Deadlines;

  const Duration ttl_;
  const bool new_process_group_;
  Deadlines* deadlines_ = nullptr;  // shared with the guard
  pid_t child_pid_ = -1;
  pid_t watchdog_pid_ = -1;
  int pidfd_ = -1;  // of the program: readable when it has ended
  std::optional<int> exit_code_;
};

}  // namespace graftd::client
