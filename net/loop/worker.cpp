#include "net/loop/worker.hpp"

#include "net/loop/thread.hpp"

#include <utility>

namespace graftd::net {

Worker::Worker(Options options) : options_(std::move(options)) {}

Worker::~Worker() { stop(); }

bool Worker::submit(Task task, Priority priority) {
  {
    const std::lock_guard lock(mutex_);
    std::deque<Task>& queue = priority == Priority::high ? high_ : normal_;
    const std::size_t unfinished = queued() + (task_running_ ? 1 : 0);
    if (stopping_ || queue.size() >= options_.max_queued || unfinished >= options_.max_unfinished) {
      return false;
    }
    if (!thread_.joinable()) {
      thread_ = start_background_thread(options_.thread_name, [this] { run(); });
    }
    queue.push_back(std::move(task));
  }
  wakeup_.notify_one();
  return true;
}

void Worker::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wakeup_.notify_one();
  // submit() does not touch `thread_` once `stopping_` is set, so the lock is not needed.
  if (thread_.joinable()) {
    thread_.join();
  }
}

bool Worker::should_yield() const {
  const std::lock_guard lock(mutex_);
  return stopping_ || queued() > 0;
}

bool Worker::sleep_for(std::chrono::milliseconds duration) {
  std::unique_lock lock(mutex_);
  return !wakeup_.wait_for(lock, duration, [this] { return stopping_; });
}

void Worker::run() {
  while (const Task task = next_task()) {
    task();
  }
}

Worker::Task Worker::next_task() {
  std::unique_lock lock(mutex_);
  task_running_ = false;
  wakeup_.wait(lock, [this] { return stopping_ || queued() > 0; });
  if (stopping_) {
    return nullptr;
  }
  const bool high_goes_first = options_.scheduling == Scheduling::strict || !last_was_high_;
  last_was_high_ = normal_.empty() || (!high_.empty() && high_goes_first);
  std::deque<Task>& queue = last_was_high_ ? high_ : normal_;
  Task task = std::move(queue.front());
  queue.pop_front();
  task_running_ = true;
  return task;
}

}  // namespace graftd::net
