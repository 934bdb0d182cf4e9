#include "store/state/snapshot_scrub.hpp"

#include "store/failed_write.hpp"
#include "store/file.hpp"
#include "store/state/blocks.hpp"

namespace graftd::store::state {

namespace {

// Hashing large values is this many times cheaper than decoding rows.
constexpr std::uint64_t value_scrub_factor = 4;

}  // namespace

StateStore::ScrubResult SnapshotScrub::step(std::uint64_t bytes) {
  if (bytes == 0 || stored_.current == nullptr || stored_.is_displaced()) {
    return {};
  }
  if (!is_scrubbing_values_) {
    StoredSnapshot::Current& current = *stored_.current;
    is_scrubbing_values_ = current.scrub.step(stored_.row.generation,
                                              current.collector.next_block_number(),
                                              static_cast<std::int64_t>(bytes));
  }
  if (!is_scrubbing_values_ || replacer_.is_receiving()) {
    return {};
  }
  const std::uint64_t value_bytes = value_scrub_factor * bytes;
  const ValueFiles::ScrubResult values = stored_.files.scrub(value_bytes);
  if (!values.problem.empty()) {
    rescue_values(values, value_bytes);
    return {.repaired_damage = values.problem};
  }
  if (!values.is_complete) {
    return {};
  }
  is_scrubbing_values_ = false;
  if (repair_members_file()) {
    return {.repaired_damage = stored_.directory.path_of("members") + " is damaged"};
  }
  return {.is_complete = true};
}

// Values that can still be read need no other member.
void SnapshotScrub::rescue_values(const ValueFiles::ScrubResult& result, std::uint64_t bytes) {
  const auto move = [&] {
    stored_.require_room(bytes);
    move_values(
        stored_.current->statements, stored_.files, stored_.row.generation, result.endangered);
  };
  try {
    if (!result.endangered.empty() && !stored_.try_writing(move)) {
      throw DamageError(integrity::Fault::values,
                        result.problem + ", and the disk has no room for a copy");
    }
  } catch (const StoreError& error) {  // A scrub tolerates failed reads, but not a failed write.
    abort_on_failed_write(stored_.directory.path(), error);
  }
  if (result.has_unreadable) {
    throw DamageError(integrity::Fault::values, result.problem);
  }
}

bool SnapshotScrub::repair_members_file() {
  DataDirectory& directory = stored_.directory;
  const StorageId owner = stored_.row.storage_id;
  if (!stored_.members ||
      (reread_from_device(directory, "members") && read_members_file(directory, owner))) {
    return false;
  }
  write_members_file(directory, owner, *stored_.members);
  return true;
}

}  // namespace graftd::store::state
