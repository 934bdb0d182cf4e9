#pragma once

#include "core/kv/command.hpp"
#include "core/kv/snapshot.hpp"
#include "store/sqlite.hpp"

#include <cstdint>
#include <string>

// The schema of state.db and the functions that write its rows. See docs/internals/storage.md.
//
// Every row belongs to a generation. Only the generation named in the `snapshot` row is valid.

namespace graftd::store::state {

// SQLite's application_id of state.db, "grfs" in ASCII. It identifies the file to graftd and
// file(1).
constexpr std::int64_t application_id = 0x67726673;

// The single row of the `snapshot` table, which describes the current snapshot and names its owner.
struct SnapshotRow {
  std::uint64_t generation = 0;  // Only rows with this generation belong to the snapshot.
  NodeId node;                   // The node that wrote the file.
  StorageId storage_id;          // The data directory in which the file was created.
  kv::SnapshotMetadata metadata;
};

// Returns the checksum stored in the `snapshot` table, which covers all other columns. `metadata`
// is `row.metadata` as encoded by encode_snapshot_metadata().
Digest row_checksum(const SnapshotRow& row, std::string_view metadata);
// Returns the checksum of a row of the `metadata` table, which holds one kv::StateRecord, such as a
// lease or a session. `generation` is the number of the snapshot that the row belongs to.
Digest record_checksum(std::uint64_t generation, std::string_view name, std::string_view bytes);

// Returns `metadata` in the binary encoding in which the `snapshot` row stores it.
std::string encode_snapshot_metadata(const kv::SnapshotMetadata& metadata);

// Creates the tables of state.db with an empty snapshot that belongs to `node` and `storage_id`, in
// one transaction. Requires: `database` is empty.
void create_tables(Database& database, const NodeId& node, StorageId storage_id);
// Returns the CREATE statements of state.db, one per line: what log::read_schema() returns for a
// valid state database.
std::string expected_schema();

// The prepared SQL statements that read and write state.db. Construct it as
// `PreparedStatements{database}` once the tables exist. The database must outlive it.
struct PreparedStatements {
  Database& database;

  Statement read_snapshot{database,
                          "SELECT generation, node, directory, head, checksum FROM snapshot"};
  Statement read_records{
      database, "SELECT name, bytes, checksum FROM metadata WHERE generation = ? ORDER BY name"};
  Statement write_snapshot{
      database,
      "UPDATE snapshot SET generation = ?, node = ?, directory = ?, head = ?, checksum = ?"};
  Statement write_record{database, "INSERT OR REPLACE INTO metadata VALUES (?, ?, ?, ?)"};
  Statement delete_record{database, "DELETE FROM metadata WHERE generation = ? AND name = ?"};
  // Selects the blocks of a generation from a given number on, in order.
  Statement read_blocks{database,
                        "SELECT number, oldest, checksum, values_checksum, keys, vals FROM block "
                        "WHERE generation = ? AND number >= ? ORDER BY number"};
  // Selects the first block from a given number on that has a version older than a given revision.
  Statement read_next_block_keys{
      database,
      "SELECT number, oldest, checksum, values_checksum, keys, x'' FROM block "
      "WHERE generation = ? AND number >= ? AND oldest < ? ORDER BY number LIMIT 1"};
  Statement insert_block{database, "INSERT INTO block VALUES (?, ?, ?, ?, ?, ?, ?)"};
  Statement update_block{database,
                         "UPDATE block SET oldest = ?3, checksum = ?4, values_checksum = ?5, "
                         "keys = ?6, vals = ?7 WHERE generation = ?1 AND number = ?2"};
  Statement delete_block{database, "DELETE FROM block WHERE generation = ? AND number = ?"};
  Statement delete_blocks_from{database, "DELETE FROM block WHERE generation = ? AND number >= ?"};
};

// An open database with this schema.
struct Tables {
  explicit Tables(Database opened) : database(std::move(opened)) {
    database.execute("PRAGMA cache_spill=OFF");  // Each spill needs two more fsyncs of the journal.
  }

  Tables(const Tables&) = delete;
  Tables& operator=(const Tables&) = delete;

  Database database;
  PreparedStatements statements{database};
};

// Replaces the `snapshot` row in the caller's transaction. From then on, the current snapshot
// consists of the rows of the other tables that are tagged with `row.generation`.
void write_snapshot_row(PreparedStatements& statements, const SnapshotRow& row);
// Inserts or replaces the record `name` in the `metadata` table, in the caller's transaction. A
// record is opaque state other than keys, such as a lease or a session.
// `generation` selects the snapshot (SnapshotRow::generation).
void write_record(PreparedStatements& statements,
                  std::uint64_t generation,
                  std::string_view name,
                  std::string_view bytes);

}  // namespace graftd::store::state
