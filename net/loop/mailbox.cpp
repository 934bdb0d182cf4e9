#include "net/loop/mailbox.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace graftd::net {

namespace {

// The largest capacity, in tasks, of a drained vector that a Mailbox keeps for reuse.
constexpr std::size_t spare_capacity_max = 1024;

}  // namespace

Mailbox::Mailbox(boost::asio::io_context& owner) : owner_(owner) {}

void Mailbox::post(Task task) { post_all({&task, 1}); }

void Mailbox::post_all(std::span<Task> tasks) {
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    is_first = pending_.empty() && !tasks.empty();
    std::ranges::move(tasks, std::back_inserter(pending_));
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

void Outbox::post(Mailbox::Task task) {
  if (tasks_.empty()) {
    boost::asio::post(sender_, [this] { flush(); });
  }
  tasks_.push_back(std::move(task));
  if (tasks_.size() == tasks_max) {
    flush();
  }
}

void Outbox::flush() {
  if (!tasks_.empty()) {
    receiver_.post_all(tasks_);
    tasks_.clear();
  }
}

}  // namespace graftd::net
