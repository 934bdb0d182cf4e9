#pragma once

#include "store/data_directory.hpp"
#include "store/state/garbage_collector.hpp"
#include "store/state/recovery.hpp"
#include "store/state/scrub.hpp"
#include "store/state/tables.hpp"
#include "store/state/value_files.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace graftd::store::state {

// The files of the snapshot on disk, which the parts of StateStore (state.hpp) share. `row`
// describes the last snapshot that was committed. Not thread-safe.
struct StoredSnapshot {
  // An open state.db.
  struct Current : Tables {
    Current(StoredSnapshot& stored, Database opened, BlockUsage usage);

    GarbageCollector collector;
    DatabaseScrub scrub;
    std::uint64_t inode;
  };

  // Begins without an open state.db. The directory must outlive this object.
  StoredSnapshot(DataDirectory& directory_, ValueFiles files_, SnapshotRow row_);

  // See StateStore::find_displaced_file().
  std::optional<std::string> find_displaced_file() const;

  // Returns true if the directory or one of its open files was deleted, moved or replaced.
  bool is_displaced() const { return directory.is_displaced() || find_displaced_file(); }

  // Runs `action` unless is_displaced(), and returns true if it has succeeded. If it finds the disk
  // full, its last transaction is rolled back. Other exceptions pass.
  bool try_writing(const std::function<void()>& action);
  // Throws NoSpaceError unless the disk has room for `bytes` more.
  void require_room(std::uint64_t bytes) const;

  // Writes the `snapshot` row in the caller's transaction, and returns it. The caller assigns it to
  // `row` after the commit. Updates the file `members` first.
  SnapshotRow write_metadata(Tables& tables,
                             std::uint64_t generation,
                             const kv::SnapshotMetadata& metadata);
  // Replaces the file `members` if `metadata` or the users in `database` change its meaning.
  void update_members_file(Database& database, const kv::SnapshotMetadata& metadata);

  DataDirectory& directory;
  ValueFiles files;
  SnapshotRow row;
  std::optional<MembersFile> members;
  std::unique_ptr<Current> current;  // Null while state.db is damaged or is being replaced.
};

}  // namespace graftd::store::state
