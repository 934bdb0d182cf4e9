#include "net/auth/hash_queue.hpp"

#include <optional>
#include <utility>

namespace graftd::auth {

void HashQueue::submit(const Requester& requester, Job job) {
  std::unique_lock lock(mutex_);
  const std::optional<Job> dropped = jobs_.push(requester, std::move(job));
  lock.unlock();
  if (dropped) {
    return dropped->on_dropped();
  }
  static_cast<void>(worker_.submit([this] { run_next(); }));  // Fails only after stop().
}

void HashQueue::run_next() {
  std::unique_lock lock(mutex_);
  const Job job = jobs_.pop();
  const bool is_contended = !jobs_.empty();
  lock.unlock();
  if (is_contended && job.account != nullptr && job.account->is_abandoned()) {
    return job.on_dropped();
  }
  job.run();
}

}  // namespace graftd::auth
