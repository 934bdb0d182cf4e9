#include "core/raft/progress.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>
#include <limits>

namespace graftd::raft {

bool Progress::can_send(const Options& options) const {
  if (state_ == State::snapshot) {
    return false;
  }
  if (state_ == State::probe) {
    return !probe_sent_;
  }
  if (write_rate == 0) {
    return false;
  }
  return inflight_.size() < options.inflight_messages_max &&
         inflight_bytes_ < options.inflight_bytes_max;
}

void Progress::on_sent(Index last, std::uint64_t bytes) {
  ensure(state_ != State::snapshot,
         "no entries are sent to a follower that is waiting for a snapshot");
  if (state_ == State::probe) {
    if (!probe_sent_) {
      probe_ = {last, bytes};
    }
    probe_sent_ = true;
    return;
  }
  next_ = last.next();
  inflight_.push_back({last, bytes});
  inflight_bytes_ += bytes;
}

// If the network reorders messages, the requests of one window can be rejected and accepted in any
// order. Resending the window after each such pair of replies would multiply the traffic. A reply
// to a request from before the current probe therefore updates the match index but not the state.
void Progress::on_accepted(Index match, MessageId message, std::uint64_t request_round) {
  // Replies can be reordered, so the match index never decreases here.
  match_ = std::max(match_, match);
  last_accept_id_ = std::max(last_accept_id_, message);
  const bool is_stale_reply = state_ == State::probe && request_round < probe_round_;
  if (state_ != State::replicate && !is_stale_reply) {
    become_replicate();
  }
  next_ = std::max(next_, match_.next());
  while (!inflight_.empty() && inflight_.front().last <= match_) {
    inflight_bytes_ -= inflight_.front().bytes;
    inflight_.pop_front();
  }
}

bool Progress::on_rejected(Index prev, Index hint, std::uint64_t request_round) {
  if (prev <= match_ || prev >= next_ || state_ == State::snapshot ||
      request_round < probe_round_) {
    return false;
  }
  if (state_ == State::probe && prev != next_.prev()) {
    return false;
  }
  become_probe();
  next_ = std::max(match_, std::min(hint, prev.prev())).next();
  ensure(next_ > match_, "the next index is greater than the match index");
  return true;
}

bool Progress::is_responsive(Instant now, const Options& options) const {
  constexpr Duration window_min = std::chrono::milliseconds(500);
  const Duration window =
      std::min(options.election_timeout, std::max(window_min, 3 * options.heartbeat_interval));
  return was_active_within(now, window) && !link_broken;
}

void Progress::forget_match() {
  match_ = {};
  if (state_ != State::snapshot) {
    state_ = State::probe;
    probe_sent_ = false;
    inflight_.clear();
    inflight_bytes_ = 0;
  }
}

bool Progress::is_ack_retracted(Index prev, MessageId message) const {
  return state_ != State::snapshot && prev > Index{} && prev <= match_ && message > last_accept_id_;
}

void Progress::become_probe() {
  if (state_ == State::snapshot) {
    return;
  }
  if (state_ == State::replicate) {
    next_ = match_.next();
  }
  state_ = State::probe;
  probe_sent_ = false;
  inflight_.clear();
  inflight_bytes_ = 0;
}

// The reply to an earlier heartbeat can end the probing while a large probe is still in transit.
// That probe then becomes the first request of the window, so that its entry is not sent twice.
void Progress::become_replicate() {
  const bool keeps_probe = awaits_large_probe() && probe_.last == match_.next();
  state_ = State::replicate;
  next_ = match_.next();
  if (keeps_probe) {
    on_sent(probe_.last, probe_.bytes);
  }
}

bool Progress::awaits_large_probe() const {
  constexpr std::uint64_t repeated_bytes_max = 1024;
  return probe_sent_ && probe_.bytes > repeated_bytes_max;
}

void Progress::allow_probe() { probe_sent_ = awaits_large_probe(); }

void Progress::become_snapshot() {
  become_probe();
  state_ = State::snapshot;
}

namespace {

constexpr std::uint64_t unlimited = std::numeric_limits<std::uint64_t>::max();

// Returns the highest value that a majority of `values` has reached. Reorders `values`.
template <class Number>
Number majority_value(std::vector<Number>& values, Number if_empty) {
  if (values.empty()) {
    return if_empty;
  }
  const auto nth =
      values.begin() + static_cast<std::ptrdiff_t>((values.size() - 1) - values.size() / 2);
  std::nth_element(values.begin(), nth, values.end());
  return *nth;
}

}  // namespace

std::uint64_t majority_round(std::vector<std::uint64_t> values) {
  return majority_value(values, unlimited);
}

Index majority_index(std::vector<Index> values) { return majority_value(values, Index{unlimited}); }

VoteOutcome tally_votes(std::size_t granted, std::size_t rejected, std::size_t voters) {
  if (voters == 0 || granted >= quorum_size(voters)) {
    return VoteOutcome::won;
  }
  return voters - rejected < quorum_size(voters) ? VoteOutcome::lost : VoteOutcome::pending;
}

}  // namespace graftd::raft
