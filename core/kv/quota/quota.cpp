#include "core/kv/quota/quota.hpp"

#include "core/base/to_size.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace graftd::kv {

namespace {

// Returns the smallest `quota` other than 0 with its member, or 0 and null if there is none.
std::pair<std::uint64_t, const NodeId*> find_smallest(const Configuration& configuration,
                                                      const auto& quota) {
  std::pair<std::uint64_t, const NodeId*> smallest{0, nullptr};
  for (const auto& [id, member] : configuration.members) {
    if (const std::uint64_t bytes = std::invoke(quota, member);
        bytes != 0 && (smallest.first == 0 || bytes < smallest.first)) {
      smallest = {bytes, &id};
    }
  }
  return smallest;
}

bool is_within(std::uint64_t bytes, std::uint64_t limit) { return limit == 0 || bytes <= limit; }

// Returns the largest size at which an automatic alarm clears. A `limit` of 0 yields the maximum.
std::uint64_t resume_bytes_max(std::uint64_t limit) { return limit - limit / 10 - 1; }

}  // namespace

bool QuotaStatus::can_resume() const {
  return live_bytes <= resume_bytes_max(limit_bytes) &&
         memory_live_bytes() <= resume_bytes_max(memory_limit_bytes);
}

const NodeId* find_limiting_member(const Configuration& configuration) {
  const NodeId* strict = find_smallest(configuration, &Member::strict_quota_bytes).second;
  return strict != nullptr ? strict
                           : find_smallest(configuration, &Member::total_quota_bytes).second;
}

Cost Quota::total_before(Revision revision) const {
  if (revision > newest_ || totals_before_.empty()) {
    return total_;
  }
  return totals_before_[to_size(std::max(revision, oldest()).value - oldest().value)];
}

void Quota::on_compacted(Revision compacted) {
  total_before_compacted_ = total_before(compacted);
  total_through_compacted_ = total_before(compacted.next());
}

void Quota::clear_history() {
  totals_before_.clear();
  total_before_compacted_ = total_;
  total_through_compacted_ = total_;
}

void Quota::discard_before(Revision retained) {
  while (!totals_before_.empty() && oldest() < retained) {
    totals_before_.pop_front();
  }
}

void Quota::set_limit(const Configuration& configuration) {
  const NodeId* limiting = find_limiting_member(configuration);
  limiting_member_id_ = limiting != nullptr ? configuration.member_id(*limiting) : 0;
  const std::uint64_t strict_limit =
      find_smallest(configuration, &Member::strict_quota_bytes).first;
  status_.is_strict = strict_limit != 0;
  status_.memory_limit_bytes = find_smallest(configuration, &Member::quota_bytes).first;
  status_.limit_bytes = status_.is_strict
                            ? strict_limit
                            : find_smallest(configuration, &Member::total_quota_bytes).first;
  update_status(lease_count_);
  if (status_.is_strict) {
    status_.alarms.clear_automatic();
  }
  if (!is_within(status_.live_bytes, status_.limit_bytes) ||
      (!status_.is_strict && !is_within(status_.memory_live_bytes(), status_.memory_limit_bytes))) {
    raise_alarm();
  }
}

bool Quota::allows(Cost growth) const {
  if (status_.alarms.has_persistent_no_space()) {
    return false;
  }
  if (status_.is_strict) {
    return is_within(status_.used_bytes() + growth.encoded, status_.limit_bytes) &&
           is_within(status_.memory_bytes + growth.memory, status_.memory_limit_bytes);
  }
  const bool is_blocked = status_.alarms.has_automatic() && !status_.can_resume();
  const auto fits = [&](Measure measure, std::uint64_t limit) {
    return growth.*measure == 0 || is_within((live() + growth).*measure, limit);
  };
  return (growth.total == 0 || !is_blocked) && fits(&Cost::total, status_.limit_bytes) &&
         fits(&Cost::memory, status_.memory_limit_bytes);
}

void Quota::update_status(std::size_t lease_count) {
  lease_count_ = lease_count;
  const Cost history = total_ - total_through_compacted_;
  status_.live_bytes = status_.is_strict ? live().encoded : live().total;
  status_.history_bytes = status_.is_strict ? history.encoded : history.total;
  status_.memory_bytes = (live() + history).memory;
  status_.memory_history_bytes = history.memory;
}

void Quota::raise_alarm() {
  if (!status_.alarms.has(AlarmType::no_space)) {
    status_.alarms.raise({.member_id = limiting_member_id_, .is_automatic = !status_.is_strict});
  }
}

// A forced compaction frees a tenth of the limit, so that the next write does not force another. If
// the live data leaves little room, the history keeps half of that room, for watches and lists that
// are in progress.
Revision Quota::compaction_for(Measure measure, std::uint64_t limit, bool clears_alarm) const {
  const std::uint64_t target = clears_alarm ? resume_bytes_max(limit) : limit;
  const std::uint64_t room = target - std::min(live().*measure, target);
  if (limit == 0 || held_history().*measure <= room) {
    return {};
  }
  const std::uint64_t kept = clears_alarm ? room : room - std::min(limit / 10, room / 2);
  const auto first_kept =
      std::ranges::lower_bound(totals_before_, total_.*measure - kept, {}, measure);
  return {oldest().value + static_cast<std::uint64_t>(first_kept - totals_before_.begin())};
}

std::optional<Revision> Quota::reclaim(const Revisions& revisions) {
  const bool clears = status_.alarms.has_automatic() && status_.can_resume();
  if (clears) {
    status_.alarms.clear_automatic();
  }
  const Revision needed =
      std::max(compaction_for(&Cost::total, status_.limit_bytes, clears),
               compaction_for(&Cost::memory, status_.memory_limit_bytes, clears));
  if (needed == Revision{} || revisions.compacted == revisions.current) {
    return std::nullopt;
  }
  last_forced_ = std::min(needed, revisions.current);
  ++forced_compactions_;
  return last_forced_;
}

}  // namespace graftd::kv
