#include "store/state/space_reclaimer.hpp"

#include "store/values/file_cell.hpp"

#include <algorithm>

namespace graftd::store::state {

namespace {

// Blocks are constantly written and deleted, so this many free pages (8 MiB) or half of the file,
// whichever is more, are kept for reuse. Beyond that, the file shrinks in steps.
constexpr std::int64_t free_pages_min = (8 << 20) / page_bytes(Journal::rollback);
// Once this much has been saved while a garbage collection was unfinished, each delta performs one
// step of it per `bytes_per_overdue_step`. Otherwise constant writes could fill the disk.
constexpr std::uint64_t overdue_bytes = 256 << 20;
constexpr std::uint64_t bytes_per_overdue_step = 1 << 20;

}  // namespace

bool SpaceReclaimer::step(std::uint64_t garbage_bytes_min) {
  bool has_more = false;
  stored_.try_writing([&] { has_more = collect_garbage(garbage_bytes_min); });
  stored_.try_writing(
      [&] { has_more = has_more || (stored_.current && vacuum_step(garbage_bytes_min > 0)); });
  return has_more;
}

bool SpaceReclaimer::collect_garbage(std::uint64_t garbage_bytes_min) {
  const bool has_more =
      stored_.files.delete_unused_file() ||
      (stored_.current && stored_.current->collector.step(stored_.row.metadata.revisions.compacted,
                                                          garbage_bytes_min));
  if (!has_more) {
    bytes_since_collected_ = 0;
  }
  return has_more;
}

// A full disk is left for the delta to report, because the delta may still fit.
void SpaceReclaimer::collect_overdue_garbage(std::uint64_t bytes, std::uint64_t garbage_bytes_min) {
  bytes_since_collected_ += bytes;
  stored_.try_writing([&] {
    for (std::uint64_t covered = 0; covered < bytes && bytes_since_collected_ > overdue_bytes;
         covered += bytes_per_overdue_step) {
      try {
        collect_garbage(garbage_bytes_min);
      } catch (const values::DamagedValueError&) {
        // The delta must not fail for this. The scrub reports the value.
        stored_.files.roll_back();
      }
    }
  });
}

// Returns some free pages to the file system. Returns false if there are no excess free pages.
bool SpaceReclaimer::vacuum_step(bool keeps_spare_pages) {
  const std::int64_t free_pages_limit =
      std::max(free_pages_min, stored_.current->database.query_integer("PRAGMA page_count") / 2);
  if (stored_.current->database.query_integer("PRAGMA freelist_count") <=
      (keeps_spare_pages ? free_pages_limit : 0)) {
    return false;
  }
  stored_.current->database.execute("PRAGMA incremental_vacuum(64)");
  return true;
}

}  // namespace graftd::store::state
