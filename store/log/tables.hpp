#pragma once

#include "core/raft/effects.hpp"
#include "store/sqlite.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace graftd::store::log {

constexpr std::int64_t format_version = 2;
// "grft": `file` and we know whose database it is.
constexpr std::int64_t application_id = 0x67726674;

// An empty log of this identity. One transaction; `database` must be an empty file.
void create_tables(Database& database,
                   const raft::Identity& identity,
                   const raft::RecoveredLog& initial);

// The state row: hard state, and where the log ends, so that a log that lost its tail is not
// taken for a shorter one.
struct HardStateRow {
  raft::HardState hard_state;
  Position end;
};

// Each row carries one; they cover every column.
Digest row_checksum(const Entry& entry);
Digest row_checksum(const HardStateRow& row);
Digest row_checksum(const raft::Identity& identity);
Digest base_row_checksum(const Position& base);

// The schema as SQLite keeps it: anything else in the file is not from us.
std::string expected_schema();
std::string read_schema(Database& database);

// A statement costs SQLite more than a small row does, so entries go in by so many at once.
constexpr std::size_t insert_batch_rows = 8;
std::string make_insert_sql(std::size_t row_count);

// All SQL that runs after creation.
struct PreparedStatements {
  Database& database;

  Statement read_entries{database,
                         "SELECT idx, term, log_hash, payload, checksum FROM entry ORDER BY idx"};
  Statement read_hard_state{
      database, "SELECT term, vote, end_idx, end_term, end_log_hash, checksum FROM state"};
  Statement read_identity{database,
                          "SELECT cluster, node, directory, incarnation, checksum FROM identity"};
  Statement read_base{database, "SELECT idx, term, log_hash, checksum FROM base"};
  Statement read_position{database, "SELECT idx, term, log_hash FROM entry WHERE idx = ?"};

  Statement truncate_from{database, "DELETE FROM entry WHERE idx >= ?"};
  Statement compact_to{database, "DELETE FROM entry WHERE idx <= ?"};
  Statement write_base{database, "UPDATE base SET idx = ?, term = ?, log_hash = ?, checksum = ?"};
  Statement append_one{database, make_insert_sql(1)};
  Statement append_batch{database, make_insert_sql(insert_batch_rows)};
  Statement write_hard_state{database,
                             "UPDATE state SET term = ?, vote = ?, end_idx = ?, end_term = ?, "
                             "end_log_hash = ?, checksum = ?"};
  Statement write_identity{
      database,
      "UPDATE identity SET cluster = ?, node = ?, directory = ?, incarnation = ?, checksum = ?"};
};

void append_entries(PreparedStatements& statements, std::span<const Entry> entries);
void write_base_row(PreparedStatements& statements, const Position& base);
void write_hard_state_row(PreparedStatements& statements, const HardStateRow& row);
void write_identity_row(PreparedStatements& statements, const raft::Identity& identity);

// All three, each on a page that is written even if nothing on it changes. In the first transaction
// of a WAL: so nothing of an older raft.db beside this WAL passes for what it was.
void rewrite_metadata_rows(PreparedStatements& statements,
                           const raft::Identity& identity,
                           const HardStateRow& row,
                           const Position& base);

}  // namespace graftd::store::log
