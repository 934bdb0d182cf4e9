#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <functional>
#include <future>
#include <thread>

namespace graftd::test {

// An event loop that runs on its own thread from start() until this object is destroyed. Create the
// objects that use the loop before start(), and destroy them inside run_on_loop().
class LoopThread {
 public:
  LoopThread() : work_guard_(loop_.get_executor()) {}

  ~LoopThread() {
    work_guard_.reset();
    loop_.stop();
    if (thread_.joinable()) {
      thread_.join();
    }
  }

  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;

  boost::asio::io_context& loop() { return loop_; }

  void start() {
    thread_ = std::thread([this] { loop_.run(); });
  }

  // Runs `task` on the loop thread and waits for completion. Requires: start() has been called, and
  // the caller is not the loop thread.
  void run_on_loop(const std::function<void()>& task) {
    std::promise<void> done;
    boost::asio::post(loop_, [&] {
      task();
      done.set_value();
    });
    done.get_future().wait();
  }

 private:
  boost::asio::io_context loop_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_guard_;
  std::thread thread_;
};

}  // namespace graftd::test
