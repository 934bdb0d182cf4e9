#pragma once

#include "cmd/cli/system/subprocess.hpp"
#include "cmd/client/watchdog.hpp"
#include "core/base/types.hpp"
#include "store/file_descriptor.hpp"

#include <optional>
#include <vector>

namespace graftd::client {

// A program that can be ended together with all its descendants. A watchdog process (watchdog.hpp)
// sends the signals, so deadlines are met even if this process is paused or killed. Only wait() and
// the destructor block. A process may have one instance at a time. Not thread-safe.
class SupervisedProcess {
 public:
  // Starts the watchdog and `program`. Throws std::runtime_error if the watchdog cannot be started.
  explicit SupervisedProcess(const cli::SpawnOptions& program, SignalDeadlines deadlines = {});
  // Blocks until wait() has a result and the watchdog has exited. The descendants of a program that
  // has exited by itself keep running.
  ~SupervisedProcess();
  SupervisedProcess(const SupervisedProcess&) = delete;
  SupervisedProcess& operator=(const SupervisedProcess&) = delete;

  // Replaces the deadlines, unless the program has exited or is being terminated.
  void postpone(SignalDeadlines deadlines);
  // Sends `signal` to the program, or to its process group if it was started in a new one.
  void forward_signal(int signal);
  // Sends SIGTERM and SIGCONT to the program and its descendants. SIGKILL follows only at the
  // deadline, which can be postponed for as long as the program itself runs.
  void shut_down();
  // Sends SIGTERM to the program and its descendants, and SIGKILL at most a second later.
  void terminate();

  // Waits up to `timeout` for the program to exit. After shut_down(), terminate() or the SIGTERM
  // deadline, also waits for every descendant that may be signaled, even if an earlier call had a
  // result. Returns nullopt if the wait is not over; a signal to this process ends it early.
  std::optional<ProgramExit> wait(Duration timeout);

 private:
  void send(const WatchdogOrder& order);
  bool has_result() const;
  void reap_watchdog();

  // The descendants that this process had before, such as the tee of `> >(tee log)` in bash.
  const std::vector<pid_t> bystanders_;
  store::FileDescriptor socket_;
  pid_t watchdog_ = -1;  // -1 once it has been reaped.
  bool is_ending_ = false;
  std::optional<ProgramExit> exit_;
};

}  // namespace graftd::client
