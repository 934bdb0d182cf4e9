#pragma once

#include <chrono>
#include <csignal>
#include <optional>

namespace graftd::demo {

// Receives SIGCHLD and the signals that ask the demo to stop. Create it before any thread.
class Signals {
 public:
  Signals();

  // Waits for a signal or the timeout, and returns the signal if it is a request to stop.
  std::optional<siginfo_t> wait(std::chrono::milliseconds timeout = std::chrono::hours(1)) const;

 private:
  sigset_t set_{};
};

}  // namespace graftd::demo
