#include "core/raft/progress.hpp"

#include "core/ensure.hpp"

#include <algorithm>
#include <limits>

namespace graftd {

bool Progress::may_send(const RaftOptions& options) const {
  if (state_ == State::snapshot) {
    return false;
  }
  if (state_ == State::probe) {
    return !probe_sent_;
  }
  return inflight_.size() < options.inflight_messages_max &&
         inflight_bytes_ < options.inflight_bytes_max;
}

void Progress::sent(Index last, std::uint64_t bytes) {
  ensure(state_ != State::snapshot, "entries are not sent beside the state");
  if (state_ == State::probe) {
    probe_sent_ = true;
    return;
  }
  next_ = last.next();
  inflight_.push_back({last, bytes});
  inflight_bytes_ += bytes;
}

// Where messages overtake each other, each of a window may be refused or accepted in any order.
// Were a window sent anew after each such pair, they would multiply. So the answers to what was
// sent before a probe say what they say of the log, and nothing about the way.
void Progress::accepted(Index match, MessageId message, std::uint64_t asked_in) {
  // Answers may overtake each other: what was once known to match stays so (catalogue C7).
  match_ = std::max(match_, match);
  accepted_in_ = std::max(accepted_in_, message);
  const bool is_probing_on = state_ == State::probe && asked_in < probed_in_;
  if (state_ != State::replicate && !is_probing_on) {
    state_ = State::replicate;
    next_ = match_.next();
  }
  next_ = std::max(next_, match_.next());
  while (!inflight_.empty() && inflight_.front().last <= match_) {
    inflight_bytes_ -= inflight_.front().bytes;
    inflight_.pop_front();
  }
}

bool Progress::rejected(Index prev, Index agreeing, std::uint64_t asked_in) {
  if (prev <= match_ || prev >= next_ || state_ == State::snapshot || asked_in < probed_in_) {
    return false;
  }
  if (state_ == State::probe && prev != next_.prev()) {
    return false;
  }
  probe_again();
  next_ = std::max(match_, std::min(agreeing, prev.prev())).next();
  ensure(next_ > match_, "the leader never sends again what is known to match");
  return true;
}

void Progress::distrust() {
  distrusted_ = true;
  match_ = {};
  if (state_ != State::snapshot) {
    state_ = State::probe;
    probe_sent_ = false;
    inflight_.clear();
    inflight_bytes_ = 0;
  }
}

bool Progress::is_denied_by(Index prev, MessageId message) const {
  return state_ != State::snapshot && prev > Index{} && prev <= match_ && message > accepted_in_;
}

void Progress::probe_again() {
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

void Progress::await_snapshot() {
  probe_again();
  state_ = State::snapshot;
}

namespace {

constexpr std::uint64_t unlimited = std::numeric_limits<std::uint64_t>::max();

template <class Number>
Number reached_by_majority(std::vector<Number>& reached, Number of_nobody) {
  if (reached.empty()) {
    return of_nobody;
  }
  const auto at =
      reached.begin() + static_cast<std::ptrdiff_t>((reached.size() - 1) - reached.size() / 2);
  std::nth_element(reached.begin(), at, reached.end());
  return *at;
}

}  // namespace

std::uint64_t majority_round(std::vector<std::uint64_t> reached) {
  return reached_by_majority(reached, unlimited);
}

Index majority_index(std::vector<Index> reached) {
  return reached_by_majority(reached, Index{unlimited});
}

VoteOutcome outcome_of(std::size_t granted, std::size_t refused, std::size_t voters) {
  if (voters == 0 || granted >= majority_of(voters)) {
    return VoteOutcome::won;
  }
  return voters - refused < majority_of(voters) ? VoteOutcome::lost : VoteOutcome::pending;
}

}  // namespace graftd
