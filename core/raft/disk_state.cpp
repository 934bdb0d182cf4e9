#include "core/raft/disk_state.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>

namespace graftd::raft {

void DiskState::on_hard_state_queued(Instant now) {
  hard_state_pending_since_ = now;
  write_pending_since_ = write_pending_since_.value_or(now);
}

void DiskState::on_hard_state_persisted() {
  hard_state_pending_since_.reset();
  cancel_vote_notices();
}

void DiskState::on_write_completed(Instant now, bool has_pending_entries) {
  write_pending_since_.reset();
  if (has_pending_entries || is_hard_state_pending()) {
    write_pending_since_ = now;
  }
}

bool DiskState::is_hard_state_slow(Instant now) const {
  return hard_state_pending_since_ &&
         2 * (now - *hard_state_pending_since_) > options_.heartbeat_interval;
}

void DiskState::on_new_term() {
  echoed_round_ = 0;
  cancel_vote_notices();
}

void DiskState::schedule_vote_notices(Instant now) {
  ensure(is_hard_state_pending(), "a notice announces a vote that is being written");
  vote_notice_due_ = now + options_.heartbeat_interval / 2;
}

std::optional<WriteInProgress> DiskState::take_vote_notice(Instant now) {
  const Duration waited = now - *hard_state_pending_since_;
  if (is_full() || waited > 4 * options_.disk_stall_timeout) {
    cancel_vote_notices();
    return std::nullopt;
  }
  vote_notice_due_ = now + options_.heartbeat_interval;
  return WriteInProgress{.waited = waited};
}

void DiskState::on_round_echoed(std::uint64_t round) {
  echoed_round_ = std::max(echoed_round_, round);
}

// A read needs only this server's term, so a new round is echoed at once. The leader regards a disk
// as slow if it reports a wait, so a short one is not reported.
std::optional<WriteInProgress> DiskState::take_reply_notice(Instant now, std::uint64_t round) {
  const Duration waited = write_wait(now);
  const bool is_slow = waited > options_.heartbeat_interval;
  if (is_slow || round > echoed_round_) {
    on_round_echoed(round);
    return WriteInProgress{.waited = is_slow ? waited : Duration{}, .round = round};
  }
  return std::nullopt;
}

}  // namespace graftd::raft
