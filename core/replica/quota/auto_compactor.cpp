#include "core/replica/quota/auto_compactor.hpp"

#include <algorithm>

namespace graftd::replica {

void AutoCompactor::advance(StepContext& ctx, Revision keep_from) {
  free_compacted(keep_from);
  update_samples(ctx.now.mono);
  // Revision 1 has no changes, so a compaction to it would free nothing.
  const Revision target = std::max(due_revision(ctx.now.mono),
                                   std::min(after_delete_, state_.store().revisions().current));
  if (target <= std::max(state_.store().revisions().compacted, Revision{1}) ||
      ctx.now.mono < next_proposal_ || !raft_.state().is_leader() ||
      raft_.state().is_transferring() || raft_.state().disk.space() == DiskSpace::none ||
      state_.index() < proposed_index_ || state_.store().has_corrupt_alarm()) {
    return;
  }
  next_proposal_ = ctx.now.mono + proposal_interval;
  proposed_index_ = raft_.propose(ctx, kv::encode_command(kv::CompactHistory{target}), "").index;
}

bool AutoCompactor::admit_write_after_delete() {
  constexpr std::uint64_t worthwhile_bytes = 1 << 20;
  const Revisions revisions = state_.store().revisions();
  const kv::History& history = state_.store().history();
  if (revisions.compacted < revisions.current || raft_.state().log.last_index() > state_.index() ||
      history.bytes() < worthwhile_bytes || !history.changes().back().deleted) {
    return false;
  }
  after_delete_ = revisions.current.next();
  return true;
}

// A step frees at least as many changes as it has added. Otherwise large transactions could fill
// the memory with compacted changes.
void AutoCompactor::free_compacted(Revision keep_from) {
  kv::History& history = state_.store().history();
  std::size_t size_before = 0;
  do {
    size_before = history.size();
  } while (!history.discard_compacted(keep_from) && history.size() < size_before &&
           history.size() > history_size_);
  history_size_ = history.size();
  state_.store().quota().discard_before(history.retained());
}

Revision AutoCompactor::expired_revision() const {
  if (options_.history_revisions == 0) {
    return aged_revision_;
  }
  const std::uint64_t current = state_.store().revisions().current.value;
  return {current - std::min(current, options_.history_revisions)};
}

Revision AutoCompactor::due_revision(Instant now) {
  interval_start_ = interval_start_.value_or(now);
  if (now - *interval_start_ >= options_.compaction_interval) {
    interval_start_ = now;
    due_revision_ = expired_revision();
  }
  return due_revision_;
}

bool AutoCompactor::has_room_for_pins() const {
  constexpr std::uint64_t pinned_bytes_min = 16 << 20;
  const kv::Quota& quota = state_.store().quota();
  const kv::QuotaStatus& status = quota.status();
  const kv::Cost pinned = quota.pinned();
  const auto fits = [&](std::uint64_t bytes, std::uint64_t limit) {
    return limit == 0 || bytes <= limit + std::max(limit / 4, pinned_bytes_min);
  };
  // Pinned values keep deleted files open.
  return (raft_.state().disk.space() == DiskSpace::enough ||
          pinned.total - pinned.memory <= pinned_bytes_min) &&
         fits(status.memory_bytes + pinned.memory, status.memory_limit_bytes) &&
         fits(status.used_bytes() + (status.is_strict ? pinned.encoded : pinned.total),
              status.limit_bytes);
}

void AutoCompactor::update_samples(Instant now) {
  const Duration retention = options_.history_retention;
  if (retention == Duration{}) {
    return;
  }
  const Revision current = state_.store().revisions().current;
  if (samples_.empty() ? current > aged_revision_
                       : current > samples_.back().revision &&
                             now - samples_.back().time >= retention / samples_per_retention) {
    samples_.push_back({current, now});
  }
  while (!samples_.empty() && now - samples_.front().time >= retention) {
    aged_revision_ = samples_.front().revision;
    samples_.pop_front();
  }
}

}  // namespace graftd::replica
