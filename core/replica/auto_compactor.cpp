#include "core/replica/auto_compactor.hpp"

#include <algorithm>
#include <iterator>

namespace graftd {

void AutoCompactor::advance(Turn& turn, Revision keep_from) {
  History& history = state_.store().history();
  const bool is_freed = history.discard_compacted(keep_from);
  if (!is_freed || !raft_.leads() || raft_.transferring() ||
      raft_.disk_space() != DiskSpace::enough) {
    return;
  }
  const Revision current = state_.store().revisions().revision;
  sample_revision(current, turn.now.mono);
  const bool in_progress = proposed_ && *proposed_ > state_.index();
  if (in_progress || history.bytes() <= options_.history_bytes_max) {
    return;
  }
  const std::size_t changes = std::min(History::dropped_at_once_max, history.size() / 2);
  Revision to = std::min(history.revision_behind(changes).next(), current);
  if (!exceeds_hard_limit()) {
    to = std::min(to, older_than(options_.history_min, turn.now.mono));
  }
  if (to > history.compacted()) {
    proposed_ = raft_.propose(turn, encode_command(CompactHistory{to}), "").index;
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
  if (!samples_.empty() && now - samples_.back().at < sample_interval) {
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

Revision AutoCompactor::older_than(Duration age, Instant now) const {
  const auto younger = std::ranges::partition_point(
      samples_, [&](const Sample& sample) { return now - sample.at >= age; });
  return younger == samples_.begin() ? Revision{} : std::prev(younger)->revision;
}

}  // namespace graftd
