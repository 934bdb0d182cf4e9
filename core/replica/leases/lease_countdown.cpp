#include "core/replica/leases/lease_countdown.hpp"

#include <algorithm>

namespace graftd::replica {

void LeaseCountdown::start(const kv::Leases& leases, Instant now) {
  do {
    stop();
  } while (!timers_.empty());
  is_started_ = true;
  advanced_at_ = now;
  next_slice_at_ = now;
  logged_clock_ = leases.clock();
  clock_ = logged_clock_;
  started_at_ = logged_clock_;
  next_check_ = clock_ + check_interval();
  next_inherited_ = LeaseId{};
  inherit_next(leases);
}

LeaseCountdown::Timer LeaseCountdown::inherited_timer(const kv::Lease& lease) const {
  if (lease.deadline == Duration{}) {
    return {.expiry = started_at_ + lease.ttl, .checkpoint_due = started_at_};
  }
  // Holders need a moment to find the new leader. The grace period is also bounded by the logged
  // deadline, so that a series of elections does not add it again and again.
  const Duration grace = 2 * options_.election_timeout;
  return {.expiry = std::clamp(started_at_ + grace, lease.deadline, lease.deadline + grace)};
}

// A lease that was granted or renewed in this term already has a timer.
void LeaseCountdown::inherit_next(const kv::Leases& leases) {
  constexpr Duration slice_interval = std::chrono::milliseconds(5);
  if (!next_inherited_ || advanced_at_ < next_slice_at_) {
    return;
  }
  auto next = leases.all().lower_bound(*next_inherited_);
  for (std::size_t left = slice_leases; left > 0 && next != leases.all().end(); --left, ++next) {
    if (!timers_.contains(next->first)) {
      set_timer(next->first, inherited_timer(next->second));
    }
  }
  next_inherited_ = next != leases.all().end() ? std::optional(next->first) : std::nullopt;
  next_slice_at_ = advanced_at_ + slice_interval;
}

// The queues are no larger than timers_, so they are empty by the time it is.
void LeaseCountdown::stop() {
  if (!is_started_ && timers_.empty()) {
    return;
  }
  is_started_ = false;
  is_running_ = false;
  next_inherited_.reset();
  renewals_.clear();
  const auto free_slice = [](auto& items) {
    for (std::size_t left = slice_leases; left > 0 && !items.empty(); --left) {
      items.erase(items.begin());
    }
  };
  free_slice(timers_);
  free_slice(by_expiry_);
  free_slice(by_checkpoint_due_);
}

// A leader takes a step at least once per heartbeat, so a longer gap means that it was paused.
void LeaseCountdown::advance(Instant now, bool has_quorum) {
  const Duration elapsed = now - advanced_at_;
  advanced_at_ = now;
  is_running_ = has_quorum;
  if (is_running_) {
    clock_ += std::min(elapsed, 2 * options_.heartbeat_interval);
  }
}

std::optional<Instant> LeaseCountdown::next_deadline() const {
  if (next_inherited_) {
    return next_slice_at_;
  }
  if (!is_running_ || by_expiry_.empty()) {
    return std::nullopt;
  }
  Duration next = by_expiry_.begin()->first;
  if (check_interval() < 2 * options_.heartbeat_interval && next_check_ > clock_) {
    next = std::min(next, next_check_);
  }
  return next > clock_ ? std::optional(advanced_at_ + (next - clock_)) : std::nullopt;
}

// The time since the last checkpoint is lost when the leader changes. The interval therefore starts
// far below a heartbeat, so that even very short terms make progress, and grows with the term's
// age.
Duration LeaseCountdown::check_interval() const {
  const Duration age = clock_ - started_at_;
  return std::max(std::clamp(age, options_.heartbeat_interval / 8, 2 * options_.heartbeat_interval),
                  std::min(age / 8, 2 * options_.election_timeout));
}

void LeaseCountdown::set_timer(LeaseId id, const Timer& timer) {
  remove(id);
  timers_.emplace(id, timer);
  by_expiry_.emplace(timer.expiry, id);
  if (timer.checkpoint_due) {
    by_checkpoint_due_.emplace(*timer.checkpoint_due, id);
  }
}

void LeaseCountdown::grant(LeaseId id, Duration ttl) {
  set_timer(id, {.expiry = clock_ + ttl, .checkpoint_due = clock_ + ttl / 2});
}

void LeaseCountdown::remove(LeaseId id) {
  if (!is_started_) {
    return;  // stop() frees the remaining timers.
  }
  const auto timer = timers_.extract(id);
  if (timer.empty()) {
    return;
  }
  by_expiry_.erase({timer.mapped().expiry, id});
  if (timer.mapped().checkpoint_due) {
    by_checkpoint_due_.erase({*timer.mapped().checkpoint_due, id});
  }
}

Duration LeaseCountdown::time_left(LeaseId id, const kv::Lease& lease) const {
  const auto found = timers_.find(id);
  if (!is_started_ || (found == timers_.end() && !next_inherited_)) {
    return {};
  }
  const Timer timer = found != timers_.end() ? found->second : inherited_timer(lease);
  return std::max(timer.expiry - clock_, Duration{});
}

// Every keep-alive passes through here, so the nodes of the queues are reused.
void LeaseCountdown::restart(LeaseId id, Timer& timer, Duration ttl) {
  const auto reschedule = [id](Queue& queue, std::optional<Duration> from, Duration to) {
    if (Queue::node_type node = from ? queue.extract({*from, id}) : Queue::node_type()) {
      node.value().first = to;
      queue.insert(std::move(node));
    } else {
      queue.emplace(to, id);
    }
  };
  reschedule(by_expiry_, timer.expiry, clock_ + ttl);
  reschedule(by_checkpoint_due_, timer.checkpoint_due, clock_ + ttl / 2);
  timer = {.expiry = clock_ + ttl,
           .checkpoint_due = clock_ + ttl / 2,
           .checkpoint_index = timer.checkpoint_index};
}

bool LeaseCountdown::renew(LeaseId id, const kv::Lease& lease) {
  if (const auto found = timers_.find(id); found != timers_.end()) {
    restart(id, found->second, lease.ttl);
    return true;
  }
  if (next_inherited_) {
    grant(id, lease.ttl);
  }
  return next_inherited_.has_value();
}

bool LeaseCountdown::has_checkpoint(LeaseId id, const kv::Lease& lease, Index applied) const {
  return lease.deadline != Duration{} || timers_.at(id).checkpoint_index > applied;
}

kv::LeaseCheckpoint LeaseCountdown::suspend(std::span<const LeaseId> ids,
                                            Index applied,
                                            Index index) {
  kv::LeaseCheckpoint checkpoint{.clock = clock_, .as_of = applied};
  for (const LeaseId id : ids) {
    const auto found = timers_.find(id);
    if (found == timers_.end() || found->second.renewal == index) {
      continue;
    }
    Timer& timer = found->second;
    by_expiry_.erase({timer.expiry, id});
    if (timer.checkpoint_due) {
      by_checkpoint_due_.erase({*timer.checkpoint_due, id});
      timer.checkpoint_due.reset();
    }
    timer.renewal = index;
    renewals_.emplace_back(index, id);
    checkpoint.deadlines.emplace_back(id, Duration{});
  }
  return checkpoint;
}

void LeaseCountdown::resume(const kv::Leases& leases, Index applied) {
  for (; !renewals_.empty() && renewals_.front().first <= applied; renewals_.pop_front()) {
    const auto [renewal, id] = renewals_.front();
    const auto timer = timers_.find(id);
    const kv::Lease* lease = leases.find(id);  // A partly applied entry may have revoked it.
    if (lease != nullptr && timer != timers_.end() && timer->second.renewal == renewal) {
      restart(id, timer->second, lease->ttl);
    }
  }
}

// While leases are being inherited, a missing timer must not be mistaken for that of an expired
// one.
std::vector<LeaseId> LeaseCountdown::drain_expired(std::size_t limit) {
  std::vector<LeaseId> expired;
  while (!next_inherited_ && expired.size() < limit && !by_expiry_.empty() &&
         by_expiry_.begin()->first <= clock_) {
    expired.push_back(by_expiry_.begin()->second);
    remove(expired.back());
  }
  return expired;
}

// Checkpoints are frequent early in a term and shortly before an expiry, and rare otherwise.
std::optional<kv::LeaseCheckpoint> LeaseCountdown::poll_checkpoint(Index applied, Index index) {
  if (clock_ < next_check_ || by_expiry_.empty()) {
    return std::nullopt;
  }
  const Duration age = clock_ - started_at_;
  next_check_ = clock_ + check_interval();

  kv::LeaseCheckpoint checkpoint{.clock = clock_, .as_of = applied};
  while (checkpoint.deadlines.size() < checkpoint_leases_max && !by_checkpoint_due_.empty() &&
         by_checkpoint_due_.begin()->first <= clock_) {
    const LeaseId id = by_checkpoint_due_.extract(by_checkpoint_due_.begin()).value().second;
    Timer& timer = timers_.at(id);
    timer.checkpoint_due.reset();
    timer.checkpoint_index = index;
    checkpoint.deadlines.emplace_back(id, timer.expiry);
  }
  const bool any_has_checkpoint = by_checkpoint_due_.size() < timers_.size();
  const Duration tolerable_loss = std::min(age, by_expiry_.begin()->first - clock_) / 10;
  if (checkpoint.deadlines.empty() &&
      (!any_has_checkpoint || clock_ - logged_clock_ < tolerable_loss)) {
    return std::nullopt;
  }
  logged_clock_ = clock_;
  return checkpoint;
}

}  // namespace graftd::replica
