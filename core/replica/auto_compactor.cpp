#include "core/replica/auto_compactor.hpp"

#include <algorithm>
#include <iterator>

namespace graftd::replica {

void AutoCompactor::advance(StepContext& ctx, Revision keep_from) {
  kv::History& history = state_.store().history();
  const bool is_freed = history.discard_compacted(keep_from);
  if (!is_freed || !raft_.is_leader() || raft_.is_transferring() ||
      raft_.disk_space() != DiskSpace::enough) {
    return;
  }
  const Revision current = state_.store().revisions().current;
  sample_revision(current, ctx.now.mono);
  const bool in_progress = proposed_index_ && *proposed_index_ > state_.index();
  if (in_progress || history.bytes() <= options_.history_bytes_max) {
    return;
  }
  const std::size_t changes = std::min(kv::History::discard_batch_max, history.size() / 2);
  Revision target = std::min(history.revision_after(changes).next(), current);
  if (!exceeds_hard_limit()) {
    target = std::min(target, revision_older_than(options_.history_retention, ctx.now.mono));
  }
  if (target > history.compacted()) {
    proposed_index_ = raft_.propose(ctx, kv::encode_command(kv::CompactHistory{target}), "").index;
  }
}

bool AutoCompactor::exceeds_hard_limit() const {
  return state_.store().history().bytes() > hard_limit_factor * options_.history_bytes_max;
}

std::uint64_t AutoCompactor::usage_percent() const {
  return state_.store().history().bytes() * (100 / hard_limit_factor) /
         std::max<std::uint64_t>(options_.history_bytes_max, 1);
}

void AutoCompactor::sample_revision(Revision current, Instant now) {
  if (!samples_.empty() && now - samples_.back().time < sample_interval) {
    return;
  }
  if (samples_.size() >= samples_max) {
    std::size_t kept = 0;
    for (std::size_t i = 0; i < samples_.size(); i += 2) {
      samples_[kept++] = samples_[i];
    }
    samples_.resize(kept);
  }
  samples_.push_back({current, now});
}

Revision AutoCompactor::revision_older_than(Duration age, Instant now) const {
  const auto younger = std::ranges::partition_point(
      samples_, [&](const Sample& sample) { return now - sample.time >= age; });
  return younger == samples_.begin() ? Revision{} : std::prev(younger)->revision;
}

}  // namespace graftd::replica
