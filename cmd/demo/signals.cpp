#include "cmd/demo/signals.hpp"

#include <pthread.h>

namespace graftd::demo {

Signals::Signals() {
  std::signal(SIGCHLD, SIG_DFL);  // If it were ignored, the children's exit codes would be lost.
  sigemptyset(&set_);
  for (const int number : {SIGCHLD, SIGINT, SIGTERM, SIGPIPE}) {
    sigaddset(&set_, number);
  }
  struct sigaction hangup{};
  ::sigaction(SIGHUP, nullptr, &hangup);
  if (hangup.sa_handler != SIG_IGN) {  // nohup ignores it.
    sigaddset(&set_, SIGHUP);
  }
  ::pthread_sigmask(SIG_BLOCK, &set_, nullptr);
}

std::optional<siginfo_t> Signals::wait(std::chrono::milliseconds timeout) const {
  const timespec limit{.tv_sec = timeout.count() / 1000,
                       .tv_nsec = timeout.count() % 1000 * 1'000'000};
  siginfo_t info{};
  const int number = ::sigtimedwait(&set_, &info, &limit);
  if (number < 0 || number == SIGCHLD || number == SIGPIPE) {
    return std::nullopt;
  }
  return info;
}

}  // namespace graftd::demo
