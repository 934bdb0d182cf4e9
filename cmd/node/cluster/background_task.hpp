#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <thread>
#include <utility>

namespace graftd::node {

// Runs one blocking function at a time, such as a query to another node, on a separate
// thread, and delivers its result on the event loop.
//
// Use it only on the loop's thread. The loop must not run again after this object is destroyed.
class BackgroundTask {
 public:
  // Starts no thread yet. Results are delivered on `loop`, which must outlive this object.
  explicit BackgroundTask(boost::asio::io_context& loop) : loop_(loop) {}

  // Waits until the running function returns.
  ~BackgroundTask() { join(); }

  BackgroundTask(const BackgroundTask&) = delete;
  BackgroundTask& operator=(const BackgroundTask&) = delete;

  // Calls `work()` on a new thread, then `done(result)` on the loop. Does nothing while running()
  // is true.
  template <class Work, class Done>
  void start_if_idle(Work work, Done done) {
    if (running_) {
      return;
    }
    running_ = true;
    join();  // The previous thread has already posted its result.
    thread_ = std::thread([this, work = std::move(work), done = std::move(done)] {
      boost::asio::post(loop_, [this, done, result = work()] {
        running_ = false;
        done(result);
      });
    });
  }

  // Returns true from the start of a function until its result is delivered.
  bool running() const { return running_; }

 private:
  void join() {
    if (thread_.joinable()) {
      thread_.join();
    }
  }

  boost::asio::io_context& loop_;
  std::thread thread_;
  bool running_ = false;
};

}  // namespace graftd::node
