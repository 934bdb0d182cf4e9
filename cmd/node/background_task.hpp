#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <atomic>
#include <thread>
#include <utility>

namespace graftd::node {

// Runs one blocking function at a time, such as an HTTP request to another node, on a separate
// thread, and delivers its result on the event loop.
//
// Use it only on the loop's thread. The loop must not run again after this object is destroyed.
class BackgroundTask {
 public:
  // Starts no thread yet. Results are delivered on `loop`, which must outlive this object.
  explicit BackgroundTask(boost::asio::io_context& loop) : loop_(loop) {}

  // Cancels the running function and waits until it returns.
  ~BackgroundTask() {
    cancel();
    join();
  }

  BackgroundTask(const BackgroundTask&) = delete;
  BackgroundTask& operator=(const BackgroundTask&) = delete;

  // Calls `work(canceled)` on a new thread, then `done(result)` on the loop. `work` should return
  // early once `canceled`, an atomic<bool>, is true. Does nothing while running() is true.
  template <class Work, class Done>
  void start_if_idle(Work work, Done done) {
    if (std::exchange(running_, true)) {
      return;
    }
    join();  // The previous thread has already posted its result.
    thread_ = std::thread([this, work = std::move(work), done = std::move(done)] {
      boost::asio::post(loop_, [this, done, result = work(std::as_const(canceled_))] {
        running_ = false;
        done(result);
      });
    });
  }

  // Returns true from the start of a function until its result is delivered.
  bool running() const { return running_; }

  // Sets `canceled` for the running function and all later ones. Results are still delivered.
  void cancel() { canceled_ = true; }

 private:
  void join() {
    if (thread_.joinable()) {
      thread_.join();
    }
  }

  boost::asio::io_context& loop_;
  std::thread thread_;
  std::atomic<bool> canceled_ = false;
  bool running_ = false;
};

}  // namespace graftd::node
