#include "store/state/stored_snapshot.hpp"

#include "core/base/ensure.hpp"

#include <utility>

namespace graftd::store::state {

StoredSnapshot::Current::Current(StoredSnapshot& stored, Database opened, BlockUsage usage)
    : Tables(std::move(opened)),
      collector(statements, stored.files, stored.row.generation, std::move(usage)),
      scrub(stored.directory, *this),
      inode(stored.directory.inode_of("state.db")) {}

StoredSnapshot::StoredSnapshot(DataDirectory& directory_, ValueFiles files_, SnapshotRow row_)
    : directory(directory_),
      files(std::move(files_)),
      row(std::move(row_)),
      members(read_members_file(directory, row.storage_id)) {}

std::optional<std::string> StoredSnapshot::find_displaced_file() const {
  if (current != nullptr && directory.is_displaced("state.db", current->inode)) {
    return directory.path_of("state.db");
  }
  return files.find_displaced_file();
}

bool StoredSnapshot::try_writing(const std::function<void()>& action) {
  if (is_displaced()) {
    return false;
  }
  try {
    action();
    return true;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    files.roll_back();
  } catch (const NoSpaceError&) {
    files.roll_back();
  }
  return false;
}

void StoredSnapshot::require_room(std::uint64_t bytes) const {
  if (!files.has_room(bytes)) {
    throw NoSpaceError("the disk has no room for a repair");
  }
}

void StoredSnapshot::update_members_file(Database& database, const kv::SnapshotMetadata& metadata) {
  Statement users(
      database,
      "SELECT 1 FROM metadata WHERE generation = (SELECT generation FROM snapshot) AND name = ?");
  const MembersFile file{
      {metadata.position, metadata.configuration_index, metadata.configuration, {}},
      users.bind(Blob{kv::auth_record_name}).step()};
  if (!members || members->has_users != file.has_users ||
      members->metadata.configuration_index != metadata.configuration_index) {
    write_members_file(directory, row.storage_id, file);
    members = file;
  }
}

SnapshotRow StoredSnapshot::write_metadata(Tables& tables,
                                           std::uint64_t generation,
                                           const kv::SnapshotMetadata& metadata) {
  ensure(metadata.position.index >= row.metadata.position.index,
         "a new snapshot has no lower log index than the stored one");
  SnapshotRow written{generation, row.node, row.storage_id, metadata};
  write_snapshot_row(tables.statements, written);
  update_members_file(tables.database, metadata);
  return written;
}

}  // namespace graftd::store::state
