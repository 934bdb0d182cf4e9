#pragma once

#include "cmd/client/subprocess.hpp"
#include "core/types.hpp"

#include <optional>
#include <string>
#include <vector>

namespace graftd {

// On a clock that also counts while the machine sleeps.
Instant awake_or_asleep();

// A program that must not go on when a lease has ended: it is told to end (SIGTERM) when a third of
// the lease's time is left, and killed when a tenth is. This process may be stopped by then, or
// dead; so a guard sees to it, a process in a session of its own, which only looks at the clock.
class GuardedProgram {
 public:
  // `time` is what a lease lasts, `ends` when this one does.
  GuardedProgram(const std::vector<std::string>& words,
                 const Variables& variables,
                 Duration time,
                 Instant ends);
  // Waits for the program.
  ~GuardedProgram();
  GuardedProgram(const GuardedProgram&) = delete;
  GuardedProgram& operator=(const GuardedProgram&) = delete;

  // The lease was renewed.
  void prolong(Instant ends);
  // It is lost.
  void end_now();
  // To the program and all that it has started.
  void send(int signal);

  // Its exit code, as a shell has it; nothing: it runs on. A signal that comes ends the waiting.
  std::optional<int> wait(Duration most);

 private:
  struct Limits;

  const Duration time_;
  const bool own_group_;
  Limits* limits_ = nullptr;  // shared with the guard
  pid_t program_ = -1;
  pid_t guard_ = -1;
  int handle_ = -1;  // of the program: readable when it has ended
  std::optional<int> exit_code_;
};

}  // namespace graftd
