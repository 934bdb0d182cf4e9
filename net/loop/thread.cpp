#include "net/loop/thread.hpp"

#include <csignal>
#include <pthread.h>
#include <utility>

namespace graftd::net {

namespace {

// Blocks all signals on the calling thread for the lifetime of the object.
class ScopedSignalBlock {
 public:
  ScopedSignalBlock() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &previous_);
  }

  ~ScopedSignalBlock() { pthread_sigmask(SIG_SETMASK, &previous_, nullptr); }

  ScopedSignalBlock(const ScopedSignalBlock&) = delete;
  ScopedSignalBlock& operator=(const ScopedSignalBlock&) = delete;

 private:
  sigset_t previous_{};
};

}  // namespace

std::thread start_background_thread(std::string name, std::function<void()> body) {
  // The new thread inherits the mask, so there is no moment at which it could receive a signal.
  const ScopedSignalBlock block;
  return std::thread([name = std::move(name), body = std::move(body)] {
    pthread_setname_np(pthread_self(), name.c_str());
    body();
  });
}

}  // namespace graftd::net
