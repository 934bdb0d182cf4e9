#include "net/loop/mailbox.hpp"

#include <boost/asio/post.hpp>

#include <cstddef>
#include <utility>

namespace graftd::net {

namespace {

// The largest capacity, in tasks, of a drained vector that a Mailbox keeps for reuse.
constexpr std::size_t spare_capacity_max = 1024;

}  // namespace

Mailbox::Mailbox(boost::asio::io_context& owner) : owner_(owner) {}

void Mailbox::post(Task task) {
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    is_first = pending_.empty();
    pending_.push_back(std::move(task));
  }
  if (is_first) {
    boost::asio::post(owner_, [this] { run_pending(); });
  }
}

void Mailbox::run_pending() {
  std::vector<Task> tasks = std::exchange(spare_, {});
  {
    const std::lock_guard lock(mutex_);
    tasks.swap(pending_);
  }
  for (Task& task : tasks) {
    task();
  }
  if (tasks.capacity() <= spare_capacity_max) {
    tasks.clear();
    spare_ = std::move(tasks);
  }
}

}  // namespace graftd::net
