#include "net/tls/handshake_worker.hpp"

#include <boost/asio/execution_context.hpp>

#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>
#include <pthread.h>
#include <utility>

namespace graftd {
namespace {

using boost::asio::execution_context;

// As a service it is stopped before the loop lets go of anything that its work refers to.
class Worker : public execution_context::service {
 public:
  static inline execution_context::id id;

  explicit Worker(execution_context& loop)
      : service(loop), thread_(start_deaf_thread("graftd-tls", [this] { run(); })) {}

  void add(bool is_urgent, std::function<void()> work) {
    {
      const std::scoped_lock lock(mutex_);
      (is_urgent ? urgent_ : others_).push_back(std::move(work));
    }
    changed_.notify_one();
  }

 private:
  void shutdown() override {
    if (const std::scoped_lock lock(mutex_); std::exchange(is_over_, true)) {
      return;
    }
    changed_.notify_one();
    thread_.join();
    urgent_.clear();
    others_.clear();
  }

  // By turns while there are both kinds: strangers can make either.
  std::function<void()> take() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_over_ || !urgent_.empty() || !others_.empty(); });
    if (is_over_) {
      return nullptr;
    }
    was_urgent_ = others_.empty() || (!urgent_.empty() && !was_urgent_);
    auto& queue = was_urgent_ ? urgent_ : others_;
    std::function<void()> work = std::move(queue.front());
    queue.pop_front();
    return work;
  }

  void run() {
    while (const std::function<void()> work = take()) {
      work();
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> urgent_;
  std::deque<std::function<void()>> others_;
  bool was_urgent_ = false;
  bool is_over_ = false;
  std::thread thread_;
};

}  // namespace

void work_beside(execution_context& loop, bool is_urgent, std::function<void()> work) {
  boost::asio::use_service<Worker>(loop).add(is_urgent, std::move(work));
}

std::thread start_deaf_thread(const char* name, std::function<void()> run) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread thread(std::move(run));
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  pthread_setname_np(thread.native_handle(), name);
  return thread;
}

}  // namespace graftd
