#pragma once

#include "core/kv/command.hpp"
#include "core/kv/snapshot.hpp"
#include "store/sqlite.hpp"

#include <cstdint>
#include <string>

// The schema of state.db and the functions that write its rows. See docs/internals/storage.md.
//
// Every row belongs to a generation. Only the generation named in the `snapshot` row is valid; the
// others hold replaced snapshots or one that is still being received.

namespace graftd::store::state {

// The format version of state.db, stored as SQLite's user_version. Other versions are rejected.
constexpr std::int64_t format_version = 6;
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

// One row of the `run` table: a block of consecutive writes of a sorted run
// (store/state/sorted_runs.hpp).
struct RunBlock {
  std::uint64_t run = 0;     // The number of the run.
  std::uint64_t number = 0;  // The position of the block within the run, from 0.
  std::uint64_t writes = 0;  // The number of writes in `bytes`.
  std::string_view bytes;    // The writes, as encoded by append_to_block(). Not owned.
};

// Returns the checksum stored in the `snapshot` table, which covers all other columns. `metadata`
// is `row.metadata` as encoded by encode_snapshot_metadata().
Digest row_checksum(const SnapshotRow& row, std::string_view metadata);
// Returns the checksum of a row of `large_value`, the table for values of 1,000 bytes or more.
// `generation` is the number of the snapshot that the row belongs to, and `revision` is the key's
// modification revision.
Digest large_value_checksum(std::uint64_t generation,
                            std::string_view key,
                            std::string_view value,
                            Revision revision);
// Returns the checksum of a row of the `metadata` table, which holds one kv::StateRecord, such as a
// lease or a session. `generation` is the number of the snapshot that the row belongs to.
Digest record_checksum(std::uint64_t generation, std::string_view name, std::string_view bytes);
// Returns the checksum stored with `block` of a sorted run in the `run` table. It covers all other
// columns, including `generation`, the number of the snapshot that the row belongs to.
Digest row_checksum(std::uint64_t generation, const RunBlock& block);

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
  Statement read_large_values{
      database,
      "SELECT key, revision, value, checksum FROM large_value WHERE generation = ? ORDER BY key"};
  Statement read_records{
      database, "SELECT name, bytes, checksum FROM metadata WHERE generation = ? ORDER BY name"};
  Statement write_snapshot{
      database,
      "UPDATE snapshot SET generation = ?, node = ?, directory = ?, head = ?, checksum = ?"};
  Statement write_large_value{database,
                              "INSERT OR REPLACE INTO large_value VALUES (?, ?, ?, ?, ?)"};
  Statement delete_large_value{database,
                               "DELETE FROM large_value WHERE generation = ? AND key = ?"};
  Statement has_large_values{database,
                             "SELECT EXISTS(SELECT 1 FROM large_value WHERE generation = ?)"};
  Statement write_record{database, "INSERT OR REPLACE INTO metadata VALUES (?, ?, ?, ?)"};
  Statement delete_record{database, "DELETE FROM metadata WHERE generation = ? AND name = ?"};
  // Lists the number, byte size and write count of each run of a generation, oldest first.
  Statement list_runs{database,
                      "SELECT number, sum(length(bytes)), sum(writes) FROM run WHERE generation = "
                      "? GROUP BY number ORDER BY number"};
  Statement read_blocks{
      database,
      "SELECT number, part, writes, bytes, checksum FROM run WHERE generation = ? "
      "ORDER BY number, part"};
  Statement read_next_block{
      database,
      "SELECT number, part, writes, bytes, checksum FROM run WHERE generation "
      "= ? AND number = ? AND part >= ? ORDER BY part LIMIT 1"};
  Statement write_block{database, "INSERT INTO run VALUES (?, ?, ?, ?, ?, ?)"};
  Statement delete_blocks_before{
      database, "DELETE FROM run WHERE generation = ? AND number = ? AND part < ?"};
  // Deletes the first blocks of a run. The last parameter limits how many.
  Statement delete_blocks{database,
                          "DELETE FROM run WHERE (generation, number, part) IN (SELECT generation, "
                          "number, part FROM run WHERE generation = ? AND number = ? ORDER BY part "
                          "LIMIT ?)"};
  // Each of the next six statements deletes a limited number of rows whose generation is older or
  // newer than the given one. Repeat them until no row changes.
  Statement delete_older_large_values{
      database,
      "DELETE FROM large_value WHERE (generation, key) IN (SELECT generation, "
      "key FROM large_value WHERE generation < ? LIMIT 2000)"};
  Statement delete_newer_large_values{
      database,
      "DELETE FROM large_value WHERE (generation, key) IN (SELECT generation, "
      "key FROM large_value WHERE generation > ? LIMIT 2000)"};
  Statement delete_older_records{database,
                                 "DELETE FROM metadata WHERE (generation, name) IN (SELECT "
                                 "generation, name FROM metadata WHERE generation < ? LIMIT 2000)"};
  Statement delete_newer_records{database,
                                 "DELETE FROM metadata WHERE (generation, name) IN (SELECT "
                                 "generation, name FROM metadata WHERE generation > ? LIMIT 2000)"};
  Statement delete_older_runs{database,
                              "DELETE FROM run WHERE (generation, number, part) IN (SELECT "
                              "generation, number, part FROM run WHERE generation < ? LIMIT 100)"};
  Statement delete_newer_runs{database,
                              "DELETE FROM run WHERE (generation, number, part) IN (SELECT "
                              "generation, number, part FROM run WHERE generation > ? LIMIT 100)"};
  // Returns the highest generation of any key or record, or 0 if there are none.
  Statement newest_generation{
      database,
      "SELECT max(coalesce((SELECT max(generation) FROM large_value), 0), coalesce((SELECT "
      "max(generation) FROM metadata), 0), coalesce((SELECT max(generation) FROM run), 0))"};
};

// Replaces the `snapshot` row in the caller's transaction. From then on, the current snapshot
// consists of the rows of the other tables that are tagged with `row.generation`.
void write_snapshot_row(PreparedStatements& statements, const SnapshotRow& row);
// Inserts or replaces the row of `key` in `large_value`, the table for values of 1,000 bytes or
// more, in the caller's transaction. `generation` selects the snapshot (SnapshotRow::generation),
// and `revision` is the key's modification revision.
void write_large_value(PreparedStatements& statements,
                       std::uint64_t generation,
                       std::string_view key,
                       std::string_view value,
                       Revision revision);
// Inserts `block` of a sorted run, with its checksum, into the `run` table in the caller's
// transaction. `generation` selects the snapshot (SnapshotRow::generation).
void write_run_block(PreparedStatements& statements,
                     std::uint64_t generation,
                     const RunBlock& block);
// Returns the block of a sorted run in the current row of `query`, which must be the `read_blocks`
// or `read_next_block` statement. `generation` is the snapshot number bound to `query`. The block's
// bytes are valid until `query` is stepped or reset. Throws CorruptionError if the row does not
// match its checksum.
RunBlock read_run_block(Statement& query, std::uint64_t generation);
// Inserts or replaces the record `name` in the `metadata` table, in the caller's transaction. A
// record is opaque state other than keys, such as a lease, a session or a page of MVCC history.
// `generation` selects the snapshot (SnapshotRow::generation).
void write_record(PreparedStatements& statements,
                  std::uint64_t generation,
                  std::string_view name,
                  std::string_view bytes);

}  // namespace graftd::store::state
