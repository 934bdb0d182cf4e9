#include "cmd/node/storage/heap_maintainer.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::node {

namespace {

constexpr std::uint64_t heap_growth_bytes_min = 1 << 20;  // Per tick.
constexpr std::uint64_t heap_gap_bytes_min = 4 << 20;
constexpr std::chrono::milliseconds defragmentation_slice{1};
constexpr std::chrono::milliseconds defragmentation_pause{3};

std::uint64_t gap_bytes(const store::HeapStats& stats) {
  return stats.active - std::min(stats.active, stats.allocated);
}

}  // namespace

void HeapMaintainer::on_tick(const Revisions& revisions) {
  const std::optional<store::HeapStats> stats = store::read_heap_stats();
  if (!stats) {
    return;
  }
  const bool is_growing = stats->allocated >= allocated_ + heap_growth_bytes_min;
  allocated_ = stats->allocated;
  // A growing heap is likely to fill its gaps without help.
  const std::uint64_t tolerated = std::max(heap_gap_bytes_min, allocated_ / (is_growing ? 6 : 32));
  unmovable_gap_bytes_ = std::min(unmovable_gap_bytes_, gap_bytes(*stats));
  const bool is_idle = revision_ == revisions.current;
  revision_ = revisions.current;
  if (!pass_ && (is_idle || revisions.compacted != compacted_) &&
      gap_bytes(*stats) > unmovable_gap_bytes_ + tolerated) {
    pass_ = Pass{.allocated_at_start = allocated_, .compacted = revisions.compacted};
    schedule_slice();
  }
}

void HeapMaintainer::schedule_slice() {
  timer_.expires_after(defragmentation_pause);
  timer_.async_wait([this](boost::system::error_code error) {
    if (!error) {
      run_slice();
    }
  });
}

void HeapMaintainer::run_slice() {
  const auto deadline = std::chrono::steady_clock::now() + defragmentation_slice;
  const store::DenseAllocationScope dense;
  while (replica_.relocate(pass_->next_part)) {
    ++pass_->next_part;
    if (std::chrono::steady_clock::now() >= deadline) {
      return schedule_slice();
    }
  }
  finish_pass();
}

// Memory that was freed during the pass may have left gaps that another pass can close.
void HeapMaintainer::finish_pass() {
  const store::HeapStats stats = store::read_heap_stats().value();
  const bool has_shrunk = stats.allocated + heap_gap_bytes_min < pass_->allocated_at_start;
  unmovable_gap_bytes_ = has_shrunk ? 0 : gap_bytes(stats);
  if (!has_shrunk) {
    compacted_ = pass_->compacted;
  }
  pass_.reset();
}

}  // namespace graftd::node
