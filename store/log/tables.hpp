#pragma once

#include "core/raft/effects.hpp"
#include "store/sqlite.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

// The schema of a segment of the log, and the functions that write its rows. See
// docs/internals/storage.md.

namespace graftd::store::log {

// SQLite's application_id of raft.db, "grft" in ASCII. It identifies the file to graftd and
// file(1).
constexpr std::int64_t application_id = 0x67726674;

// The single row of the `state` table: Raft's term and vote, and the position at which the log
// ends. The position keeps a log that has lost its tail from being mistaken for a shorter log.
struct HardStateRow {
  raft::HardState hard_state;
  Position end;  // The position of the last entry, or the base if there are no entries.
  std::uint64_t segment = 0;  // The number of this segment; also 0 while it is being prepared.
  std::uint64_t writes = 0;   // How many raft::LogWrites the log has committed, in all segments.
};

// Creates the tables of a segment, with the given rows, in one transaction. `base` is the position
// just before the log's first entry. Requires: `database` is empty.
void create_tables(Database& database,
                   const raft::Identity& identity,
                   const HardStateRow& row,
                   const Position& base,
                   std::span<const Entry> entries);

// Returns the checksum stored with `entry` in the `entry` table. It covers all other columns.
Digest row_checksum(const Entry& entry);
// Returns the checksum stored in the `state` table. It covers all other columns.
Digest row_checksum(const HardStateRow& row);
// Returns the checksum stored in the `identity` table. It covers the cluster ID, node ID, storage
// ID (the ID of the data directory) and incarnation (the number of the process start).
Digest row_checksum(const raft::Identity& identity);
// Returns the checksum stored in the `base` table. It covers the index, term and log hash of
// `base`, the position just before the first entry.
Digest base_row_checksum(const Position& base);

// Returns the CREATE statements of raft.db, one per line: what read_schema() returns for a valid
// log database.
std::string expected_schema();
// Returns the CREATE statements of all tables and indexes in `database`, one per line, in order of
// creation.
std::string read_schema(Database& database);

// The number of log entries inserted by one multi-row INSERT. Executing a statement costs SQLite
// more than storing a small row.
constexpr std::size_t insert_batch_rows = 8;
// Returns an INSERT statement for `row_count` (at least 1) rows of the `entry` table, with five
// parameters per row.
std::string make_insert_sql(std::size_t row_count);

constexpr const char* read_hard_state_sql =
    "SELECT term, vote, end_idx, end_term, end_log_hash, segment, writes, checksum FROM state";

// The prepared SQL statements that read and write a segment. Construct it as
// `PreparedStatements{database}` once the tables exist. The database must outlive it.
struct PreparedStatements {
  Database& database;

  Statement read_entries{database,
                         "SELECT idx, term, log_hash, payload, checksum FROM entry WHERE idx >= ? "
                         "AND idx < ? ORDER BY idx"};
  Statement read_first_index{database, "SELECT coalesce(min(idx), ?2) FROM entry WHERE idx > ?1"};
  Statement read_hard_state{database, read_hard_state_sql};
  Statement read_identity{database,
                          "SELECT cluster, node, directory, incarnation, checksum FROM identity"};
  Statement read_base{database, "SELECT idx, term, log_hash, checksum FROM base"};
  Statement read_position{database, "SELECT idx, term, log_hash FROM entry WHERE idx = ?"};

  Statement truncate_from{database, "DELETE FROM entry WHERE idx >= ?"};
  Statement write_base{database, "UPDATE base SET idx = ?, term = ?, log_hash = ?, checksum = ?"};
  Statement append_one{database, make_insert_sql(1)};
  Statement append_batch{database, make_insert_sql(insert_batch_rows)};
  Statement write_hard_state{database,
                             "UPDATE state SET term = ?, vote = ?, end_idx = ?, end_term = ?, "
                             "end_log_hash = ?, segment = ?, writes = ?, checksum = ?"};
  Statement write_identity{
      database,
      "UPDATE identity SET cluster = ?, node = ?, directory = ?, incarnation = ?, checksum = ?"};
};

// Inserts `entries`, with their checksums, into the `entry` table in the caller's transaction. Does
// not update the end position in the hard state row.
void append_entries(PreparedStatements& statements, std::span<const Entry> entries);
// Stores `base`, the position just before the first entry, in the caller's transaction.
void write_base_row(PreparedStatements& statements, const Position& base);
// Stores the term, the vote and the log's end position in the caller's transaction.
void write_hard_state_row(PreparedStatements& statements, const HardStateRow& row);
// Updates the single row of the `identity` table in the caller's transaction: the cluster ID, node
// ID, data directory ID and incarnation (the number of the process start).
void write_identity_row(PreparedStatements& statements, const raft::Identity& identity);

// Stores the node's `identity`, the hard state `row` and `base` (the position just before the first
// entry) in the caller's transaction. Forces SQLite to write their pages even if they are
// unchanged. Call it in the first transaction after a checkpoint. The WAL then holds current copies
// of all three rows, so that verification fails if the WAL is combined with an older raft.db.
void rewrite_metadata_rows(PreparedStatements& statements,
                           const raft::Identity& identity,
                           const HardStateRow& row,
                           const Position& base);

}  // namespace graftd::store::log
