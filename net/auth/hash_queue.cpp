#include "net/auth/hash_queue.hpp"

#include <optional>
#include <utility>

namespace graftd::auth {

// The threads have the normal priority, because logins would otherwise time out on a busy core.
HashQueue::HashQueue(std::size_t threads) {
  while (workers_.size() < threads) {
    workers_.emplace_back(net::Worker::Options{.thread_name = "graftd-secrets"});
  }
}

void HashQueue::submit(const Requester& requester, Job job) {
  std::unique_lock lock(mutex_);
  const std::optional<Job> dropped = jobs_.push(requester, std::move(job));
  if (dropped) {
    lock.unlock();
    return dropped->on_dropped();
  }
  next_worker_ = (next_worker_ + 1) % workers_.size();
  net::Worker& worker = workers_[next_worker_];
  lock.unlock();
  static_cast<void>(worker.submit([this] { run_next(); }));  // Fails only after stop().
}

void HashQueue::stop() {
  for (net::Worker& worker : workers_) {
    worker.stop();
  }
}

void HashQueue::run_next() {
  std::unique_lock lock(mutex_);
  const Job job = jobs_.pop();
  const bool is_contended = !jobs_.empty();
  lock.unlock();
  if (is_contended && job.is_awaited && !job.is_awaited()) {
    return job.on_dropped();
  }
  job.run();
}

}  // namespace graftd::auth
