#pragma once

#include "store/state/stored_snapshot.hpp"

#include <cstdint>

namespace graftd::store::state {

// Decides when the stored snapshot gives space back: by deleting unused value files, by running the
// GarbageCollector, and by shrinking state.db. Not thread-safe.
class SpaceReclaimer {
 public:
  // `stored` must outlive this object.
  explicit SpaceReclaimer(StoredSnapshot& stored) : stored_(stored) {}

  // See StateStore::run_maintenance().
  bool step(std::uint64_t garbage_bytes_min);
  // Call it before `bytes` of versions are saved. If step() has not kept up with such writes, it
  // collects garbage in proportion, starting no collection for less than `garbage_bytes_min`.
  void collect_overdue_garbage(std::uint64_t bytes, std::uint64_t garbage_bytes_min);

 private:
  bool collect_garbage(std::uint64_t garbage_bytes_min);
  bool vacuum_step(bool keeps_spare_pages);

  StoredSnapshot& stored_;
  std::uint64_t bytes_since_collected_ = 0;  // Saved since the collector last had nothing to do.
};

}  // namespace graftd::store::state
