#pragma once

#include "core/kv/state_machine.hpp"
#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/state/blocks.hpp"
#include "store/state/tables.hpp"

#include <memory>
#include <utility>

// Creation of state.db, and its verification and loading at startup. StateStore (state.hpp) is the
// interface for other modules.

namespace graftd::store::state {

// An open state.db that has passed the startup checks, together with the snapshot loaded from it;
// the result of open_and_verify_state(). It cannot be copied or moved, because `statements` refers
// to `database`.
struct VerifiedState {
  // Takes ownership of the open state.db. It verifies nothing; open_and_verify_state() does that.
  VerifiedState(DataDirectory& directory, Database opened)
      : database(std::move(opened)), files(directory) {
    state_machine.make_cell = values::make_cell;
  }

  VerifiedState(const VerifiedState&) = delete;
  VerifiedState& operator=(const VerifiedState&) = delete;

  Database database;
  PreparedStatements statements{database};
  ValueFiles files;
  SnapshotRow row;  // Describes the loaded snapshot and names the node that owns it.
  kv::StateMachine state_machine;
  kv::Sessions sessions;
  kv::Leases leases;  // Used only during loading, then moved into `state_machine`.
  BlockUsage usage;
  bool reads_values = true;  // Whether loading reads the large values back.
  // The first value that cannot be loaded, and why. Empty if all are intact.
  std::string damaged_key;
  std::string value_damage;
};

// Creates state.db with an empty snapshot that belongs to the node `identity`. Durable on return;
// after a crash the file is either complete or absent. Throws StoreError.
void create_state_database(DataDirectory& directory,
                           const raft::Identity& identity,
                           const std::string& name = "state.db");

// Throws CorruptionError unless `database` has the format and the schema of state.db.
void check_format(Database& database);

// Runs the query PreparedStatements::read_snapshot and verifies its row. Throws CorruptionError.
SnapshotRow read_snapshot_row(Statement& query);

// Opens state.db, loads the snapshot except for its large values, and verifies all of it. Changes
// the file only by rolling back an interrupted transaction. Reports damaged values in the result.
// Throws DamagedFileError if the file is
// corrupt, belongs to a node or directory other than `identity`, or ends before `log_base`, the
// position just before the Raft log's first entry. Throws StoreTooLargeError if the snapshot needs
// more than `memory_max` bytes.
std::unique_ptr<VerifiedState> open_and_verify_state(DataDirectory& directory,
                                                     const raft::Identity& identity,
                                                     Position log_base,
                                                     std::uint64_t memory_max = UINT64_MAX);

// Loads and verifies the complete snapshot that this process has just written into `database`. The
// hashes of the large values count toward the state hash, but reading those back is left to the
// scrub, because the leader must keep its log meanwhile. Throws CorruptionError, SqliteError or
// StoreError.
std::unique_ptr<VerifiedState> load_received_state(DataDirectory& directory, Database database);

// The file `members` has a second copy of what a member needs to vote while state.db is unreadable.
// It is written before a snapshot that changes it.
struct MembersFile {
  kv::SnapshotMetadata metadata;  // Only the position and the configuration.
  bool has_users = false;         // If false, the log has all changes of users and roles.
};

// Returns nullopt if the file is missing, damaged or from another directory.
std::optional<MembersFile> read_members_file(const DataDirectory& directory, StorageId owner);
// Atomically replaces the file. Throws StoreError.
void write_members_file(DataDirectory& directory, StorageId owner, const MembersFile& file);

}  // namespace graftd::store::state
