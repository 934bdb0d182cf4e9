#pragma once

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <functional>
#include <mutex>
#include <span>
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

  // Like post() for each of `tasks`, from which it moves.
  void post_all(std::span<Task> tasks);

 private:
  void run_pending();

  boost::asio::io_context& owner_;
  std::mutex mutex_;
  std::vector<Task> pending_;
  std::vector<Task> spare_;  // An empty vector kept for reuse. Owner's thread only.
};

// Collects the tasks of one thread for a Mailbox, and passes them on together once that thread has
// run the handlers that are ready, or has collected tasks_max. Otherwise the receiver would wake up
// for the first task of a burst, and handle the burst in many small batches. Tasks that are posted
// to the Mailbox directly may overtake these.
//
// Use it only on the sender's thread. It must not be destroyed while the sender's io_context can
// still run handlers.
class Outbox {
 public:
  static constexpr std::size_t tasks_max = 64;

  // Both arguments must outlive this object.
  Outbox(boost::asio::io_context& sender, Mailbox& receiver)
      : sender_(sender), receiver_(receiver) {}

  Outbox(const Outbox&) = delete;
  Outbox& operator=(const Outbox&) = delete;

  void post(Mailbox::Task task);

  // Passes the collected tasks on now. Call it before waiting for one of them.
  void flush();

 private:
  boost::asio::io_context& sender_;
  Mailbox& receiver_;
  std::vector<Mailbox::Task> tasks_;
};

}  // namespace graftd::net
