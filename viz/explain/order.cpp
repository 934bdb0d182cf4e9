#include "viz/explain/order.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd::viz::explain {

namespace {

// Returns the observation's position in the causal order of an election: 0 for a campaign, 1 for
// votes and unrelated observations, 2 for becoming leader, and 3 for following the leader.
int election_step(const timeline::Observation& observation) {
  if (const auto* role = std::get_if<timeline::RoleChanged>(&observation.body)) {
    return role->role == timeline::Role::leader     ? 2
           : role->role == timeline::Role::follower ? 1
                                                    : 0;
  }
  if (const auto* follows = std::get_if<timeline::Following>(&observation.body)) {
    return follows->leader.empty() ? 1 : 3;
  }
  return 1;
}

}  // namespace

bool ObservationSorter::is_later(const Pending& left, const Pending& right) {
  const auto key = [](const Pending& pending) {
    return std::tuple(
        pending.observation.when.from_us, pending.observation.term, pending.step, pending.seq);
  };
  return key(left) > key(right);
}

ObservationSorter::TermStart& ObservationSorter::term_start(std::uint64_t term) {
  if (terms_.size() >= terms_max && !terms_.contains(term)) {
    terms_.erase(terms_.begin());
  }
  return terms_[term];
}

void ObservationSorter::record_campaign(std::uint64_t term, std::int64_t from_us) {
  TermStart& start = term_start(term);
  start.campaign_us = std::min(start.campaign_us.value_or(from_us), from_us);
}

void ObservationSorter::record_transfer(std::uint64_t term, std::int64_t from_us) {
  term_start(term).transfer_us = from_us;
}

void ObservationSorter::add(timeline::Observation observation, std::int64_t logged_us) {
  const int step = election_step(observation);
  pending_.push_back({std::move(observation), step, ++last_seq_});
  std::push_heap(pending_.begin(), pending_.end(), is_later);
  while (!pending_.empty() &&
         (pending_.front().observation.when.from_us < logged_us - reorder_window_us ||
          pending_.size() > pending_max)) {
    emit_earliest();
  }
}

// Emits the earliest observation. If its time range includes the start of its term, moves it
// forward to that time and requeues it instead.
void ObservationSorter::emit_earliest() {
  std::pop_heap(pending_.begin(), pending_.end(), is_later);
  Pending first = std::move(pending_.back());
  pending_.pop_back();
  timeline::TimeRange& when = first.observation.when;
  const auto term = terms_.find(first.observation.term);
  const std::int64_t term_start_us =
      term == terms_.end()
          ? 0
          : std::max(term->second.campaign_us.value_or(0), term->second.transfer_us);
  if (when.from_us < term_start_us && term_start_us <= when.to_us) {
    when.from_us = term_start_us;
    pending_.push_back(std::move(first));
    std::push_heap(pending_.begin(), pending_.end(), is_later);
    return;
  }
  emit_(first.observation);
}

void ObservationSorter::finish() {
  while (!pending_.empty()) {
    emit_earliest();
  }
}

}  // namespace graftd::viz::explain
