#include "viz/explain/order.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd::viz::foreign {

namespace {

// Somebody asks for votes, others answer, it leads, others follow it.
int step_of(const story::Sign& sign) {
  if (const auto* role = std::get_if<story::RoleTaken>(&sign.body)) {
    return role->role == story::Role::leader ? 2 : role->role == story::Role::follower ? 1 : 0;
  }
  if (const auto* follows = std::get_if<story::Follows>(&sign.body)) {
    return follows->leader.empty() ? 1 : 3;
  }
  return 1;
}

}  // namespace

bool SignOrder::is_later(const Waiting& one, const Waiting& other) {
  const auto key = [](const Waiting& it) {
    return std::tuple(it.sign.when.from_us, it.sign.term, it.step, it.number);
  };
  return key(one) > key(other);
}

SignOrder::Begin& SignOrder::begin_of(std::uint64_t term) {
  if (terms_.size() >= terms_max && !terms_.contains(term)) {
    terms_.erase(terms_.begin());
  }
  return terms_[term];
}

void SignOrder::stands_in(std::uint64_t term, std::int64_t from_us) {
  Begin& begin = begin_of(term);
  begin.stands_us = std::min(begin.stands_us.value_or(from_us), from_us);
}

void SignOrder::is_told_to_stand_in(std::uint64_t term, std::int64_t from_us) {
  begin_of(term).told_us = from_us;
}

void SignOrder::put(story::Sign sign, std::int64_t told_us) {
  const int step = step_of(sign);
  waiting_.push_back({std::move(sign), step, ++numbers_});
  std::push_heap(waiting_.begin(), waiting_.end(), is_later);
  while (!waiting_.empty() && (waiting_.front().sign.when.from_us < told_us - wait_us ||
                               waiting_.size() > waiting_max)) {
    give_first();
  }
}

void SignOrder::give_first() {
  std::pop_heap(waiting_.begin(), waiting_.end(), is_later);
  Waiting first = std::move(waiting_.back());
  waiting_.pop_back();
  story::When& when = first.sign.when;
  const auto term = terms_.find(first.sign.term);
  const std::int64_t begin_us =
      term == terms_.end() ? 0 : std::max(term->second.stands_us.value_or(0), term->second.told_us);
  if (when.from_us < begin_us && begin_us <= when.to_us) {
    when.from_us = begin_us;
    waiting_.push_back(std::move(first));
    std::push_heap(waiting_.begin(), waiting_.end(), is_later);
    return;
  }
  take_(first.sign);
}

void SignOrder::finish() {
  while (!waiting_.empty()) {
    give_first();
  }
}

}  // namespace graftd::viz::foreign
