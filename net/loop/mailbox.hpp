#pragma once

#include <boost/asio/io_context.hpp>

#include <functional>
#include <mutex>
#include <vector>

namespace graftd::net {

// A queue through which other threads run tasks on the thread of an io_context. The tasks of each
// posting thread run in order, and all tasks posted since the last wakeup share a single wakeup.
// The queue is unbounded, so callers must limit the work that they have in flight.
//
// The mailbox must not be destroyed while its io_context can still run handlers.
class Mailbox {
 public:
  using Task = std::function<void()>;

  // Creates a mailbox whose tasks run on the thread that runs `owner`.
  explicit Mailbox(boost::asio::io_context& owner);
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // Queues `task` to run later on the mailbox's event loop. Thread-safe.
  void post(Task task);

 private:
  void run_pending();

  boost::asio::io_context& owner_;
  std::mutex mutex_;
  std::vector<Task> pending_;
  std::vector<Task> spare_;  // An empty vector kept for reuse. Owner's thread only.
};

}  // namespace graftd::net
