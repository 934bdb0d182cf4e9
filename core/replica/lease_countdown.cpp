#include "core/replica/lease_countdown.hpp"

#include <algorithm>

namespace graftd::replica {

void LeaseCountdown::start(const kv::Leases& leases, Instant now) {
  stop();
  is_started_ = true;
  advanced_at_ = now;
  clock_ = started_at_ = logged_clock_ = leases.clock();
  next_check_ = clock_ + check_interval();
  // Holders need a moment to find the new leader. The grace period is also bounded by the logged
  // deadline, so that a series of elections does not add it again and again.
  const Duration grace = 2 * options_.election_timeout;
  for (const auto& [id, lease] : leases.all()) {
    if (lease.deadline == Duration{}) {
      set_timer(id, {.expiry = clock_ + lease.ttl, .checkpoint_due = clock_});
    } else {
      set_timer(id, {.expiry = std::clamp(clock_ + grace, lease.deadline, lease.deadline + grace)});
    }
  }
}

void LeaseCountdown::stop() {
  is_started_ = is_running_ = false;
  timers_.clear();
  by_expiry_.clear();
  by_checkpoint_due_.clear();
  renewals_.clear();
}

// A leader takes a step at least once per heartbeat, so a longer gap means that it was paused.
void LeaseCountdown::advance(Instant now, bool has_quorum) {
  const Duration elapsed = now - std::exchange(advanced_at_, now);
  is_running_ = has_quorum;
  if (is_running_) {
    clock_ += std::min(elapsed, 2 * options_.heartbeat_interval);
  }
}

std::optional<Instant> LeaseCountdown::next_deadline() const {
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
  const auto timer = timers_.extract(id);
  if (timer.empty()) {
    return;
  }
  by_expiry_.erase({timer.mapped().expiry, id});
  if (timer.mapped().checkpoint_due) {
    by_checkpoint_due_.erase({*timer.mapped().checkpoint_due, id});
  }
}

std::optional<Duration> LeaseCountdown::time_left(LeaseId id) const {
  const auto found = timers_.find(id);
  return found == timers_.end()
             ? std::nullopt
             : std::optional(std::max(found->second.expiry - clock_, Duration{}));
}

void LeaseCountdown::restart(LeaseId id, Duration ttl) {
  const Index checkpoint_index = timers_.at(id).checkpoint_index;
  grant(id, ttl);
  timers_.at(id).checkpoint_index = checkpoint_index;
}

std::optional<kv::LeaseCheckpoint> LeaseCountdown::renew(LeaseId id,
                                                         const kv::Lease& lease,
                                                         Index applied) {
  restart(id, lease.ttl);
  if (lease.deadline == Duration{} && timers_.at(id).checkpoint_index <= applied) {
    return std::nullopt;
  }
  return kv::LeaseCheckpoint{.clock = clock_, .as_of = applied, .deadlines = {{id, Duration{}}}};
}

void LeaseCountdown::suspend(LeaseId id, Index renewal) {
  Timer timer = timers_.at(id);
  remove(id);
  timer.checkpoint_due.reset();
  timer.renewal = renewal;
  timers_.emplace(id, timer);
  renewals_.emplace_back(renewal, id);
}

void LeaseCountdown::resume(const kv::Leases& leases, Index applied) {
  for (; !renewals_.empty() && renewals_.front().first <= applied; renewals_.pop_front()) {
    const auto [renewal, id] = renewals_.front();
    if (const auto timer = timers_.find(id);
        timer != timers_.end() && timer->second.renewal == renewal) {
      restart(id, leases.find(id)->ttl);
    }
  }
}

std::vector<LeaseId> LeaseCountdown::drain_expired(std::size_t limit) {
  std::vector<LeaseId> expired;
  while (expired.size() < limit && !by_expiry_.empty() && by_expiry_.begin()->first <= clock_) {
    expired.push_back(by_expiry_.begin()->second);
    remove(expired.back());
  }
  return expired;
}

// Checkpoints are frequent early in a term and shortly before an expiry, and rare otherwise.
std::optional<kv::LeaseCheckpoint> LeaseCountdown::poll_checkpoint(Index applied, Index index) {
  constexpr std::size_t deadlines_max = 10'000;
  if (clock_ < next_check_ || by_expiry_.empty()) {
    return std::nullopt;
  }
  const Duration age = clock_ - started_at_;
  next_check_ = clock_ + check_interval();

  kv::LeaseCheckpoint checkpoint{.clock = clock_, .as_of = applied};
  while (checkpoint.deadlines.size() < deadlines_max && !by_checkpoint_due_.empty() &&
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
