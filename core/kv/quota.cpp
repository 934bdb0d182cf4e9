#include "core/kv/quota.hpp"

#include "core/bytes.hpp"

#include <algorithm>

namespace graftd::kv {

void write_alarm(ByteWriter& out, const Alarm& alarm) {
  out.byte(static_cast<std::uint8_t>(alarm.state));
  if (alarm.state == Alarm::State::manual) {
    out.varint(alarm.member_id);
  }
}

Alarm read_alarm(ByteReader& in) {
  const auto state = static_cast<Alarm::State>(in.byte());
  if (state > Alarm::State::manual) {
    in.fail();
    return {};
  }
  return {.state = state, .member_id = state == Alarm::State::manual ? in.varint() : 0};
}

const NodeId* find_limiting_member(const Configuration& configuration) {
  const NodeId* limiting = nullptr;
  std::uint64_t smallest = 0;
  for (const auto& [id, member] : configuration.members) {
    if (member.quota_bytes != 0 && (limiting == nullptr || member.quota_bytes < smallest)) {
      limiting = &id;
      smallest = member.quota_bytes;
    }
  }
  return limiting;
}

std::uint64_t Quota::total_before(Revision revision) const {
  if (revision > newest_ || totals_before_.empty()) {
    return total_;
  }
  return totals_before_[std::max(revision, oldest()).value - oldest().value];
}

void Quota::on_compacted(Revision compacted) {
  total_before_compacted_ = total_before(compacted);
  total_through_compacted_ = total_before(compacted.next());
}

void Quota::clear_history() {
  totals_before_.clear();
  total_before_compacted_ = total_through_compacted_ = total_;
}

void Quota::discard_before(Revision retained) {
  while (!totals_before_.empty() && oldest() < retained) {
    totals_before_.pop_front();
  }
}

void Quota::set_limit(const Configuration& configuration) {
  const NodeId* limiting = find_limiting_member(configuration);
  status_.limit_bytes = limiting != nullptr ? configuration.find(*limiting)->quota_bytes : 0;
  if (limiting != nullptr && status_.live_bytes > status_.limit_bytes) {
    raise_alarm();
  }
}

void Quota::raise_alarm() {
  if (!status_.alarm.is_active()) {
    status_.alarm = {.state = Alarm::State::automatic};
  }
}

// A forced compaction frees a tenth of the limit, so that the next write does not force another. If
// the live data leaves little room, the history keeps half of that room, for watches and lists that
// are in progress.
std::optional<Revision> Quota::reclaim(const Revisions& revisions) {
  const std::uint64_t limit = status_.limit_bytes;
  const std::uint64_t live = status_.live_bytes;
  const bool clears = status_.alarm.state == Alarm::State::automatic &&
                      (limit == 0 || live < status_.resume_bytes());
  if (clears) {
    status_.alarm = {};
  }
  if (limit == 0 || revisions.compacted == revisions.current) {
    return std::nullopt;
  }
  const std::uint64_t room =
      clears ? status_.resume_bytes() - 1 - live : limit - std::min(live, limit);
  if (held_history_bytes() <= room) {
    return std::nullopt;
  }
  const std::uint64_t kept = clears ? room : room - std::min(limit / 10, room / 2);
  const auto first_kept = std::ranges::lower_bound(totals_before_, total_ - kept);
  const auto dropped = static_cast<std::uint64_t>(first_kept - totals_before_.begin());
  last_forced_ = std::min(Revision{oldest().value + dropped}, revisions.current);
  ++forced_compactions_;
  return last_forced_;
}

}  // namespace graftd::kv
