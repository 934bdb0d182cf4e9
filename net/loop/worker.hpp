#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <mutex>
#include <string>
#include <thread>

namespace graftd::net {

// A background thread with a bounded task queue, for work that would block an event loop.
//
// Tasks run one at a time, and tasks of the same priority run in the order of submission. A task
// is destroyed on the worker's thread after it has run. The thread starts with the first task and
// has all signals blocked (see start_background_thread()).
//
// Shutdown waits for the running task and never runs the queued ones. If tasks use members of the
// object that owns the worker, declare the worker last, so that it is destroyed first.
//
// All methods are thread-safe, except as noted for stop().
class Worker {
 public:
  // A task must not throw.
  using Task = std::function<void()>;

  // The queue that a task joins. Options::scheduling decides how the two queues share the thread.
  enum class Priority : std::uint8_t { normal, high };

  // Selects the next task while tasks of both priorities are queued.
  enum class Scheduling : std::uint8_t {
    strict,       // High-priority tasks always run first.
    alternating,  // The priorities take turns, so that neither can starve the other.
  };

  // The value of a limit in Options that disables the limit.
  static constexpr std::size_t unlimited = std::numeric_limits<std::size_t>::max();

  // The thread name, queue limits and scheduling policy of a Worker.
  struct Options {
    std::string thread_name;  // At most 15 characters.
    // The limit on queued tasks of each priority. The running task does not count.
    std::size_t max_queued = unlimited;
    // The limit on all queued tasks plus the running one.
    std::size_t max_unfinished = unlimited;
    Scheduling scheduling = Scheduling::strict;
  };

  // Creates an idle worker. Its thread starts with the first submit().
  explicit Worker(Options options);
  // Calls stop(), then destroys the tasks that never ran.
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // Queues `task` without blocking. Returns false, and never runs the task, if a limit has been
  // reached or stop() has been called.
  [[nodiscard]] bool submit(Task task, Priority priority = Priority::normal);

  // Rejects further tasks, interrupts sleep_for() and waits for the running task. May be called
  // repeatedly, but not by a task or by two threads at once.
  void stop();

  // Returns true if another task is queued or stop() has been called. A task that does optional
  // work in steps checks this between the steps.
  bool should_yield() const;

  // Pauses the calling task for `duration`. Returns false, as early as possible, if stop() has been
  // called. Only tasks may call it.
  bool sleep_for(std::chrono::milliseconds duration);

 private:
  void run();
  // Blocks until there is a task and marks it as running. Returns null after stop().
  Task next_task();

  // Requires `mutex_`.
  std::size_t queued() const { return normal_.size() + high_.size(); }

  const Options options_;

  mutable std::mutex mutex_;
  std::condition_variable wakeup_;  // Only the worker's thread waits on it.
  std::deque<Task> normal_;
  std::deque<Task> high_;
  bool last_was_high_ = false;
  bool task_running_ = false;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace graftd::net
