#pragma once

#include "core/raft/effects.hpp"
#include "store/sqlite.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace graftd {

constexpr std::int64_t log_format = 2;
// "grft": `file` and we know whose database it is.
constexpr std::int64_t log_application_id = 0x67726674;

// An empty log of this identity. One transaction; `database` must be an empty file.
void create_tables(Database& database, const Identity& identity, const RecoveredLog& first);

// The state row: hard state, and where the log ends, so that a log that lost its tail is not
// taken for a shorter one.
struct StateRow {
  HardState hard_state;
  Position end;
};

// Each row carries one; they cover every column.
Digest sum_of(const Entry& entry);
Digest sum_of(const StateRow& row);
Digest sum_of(const Identity& identity);
Digest sum_of_base(const Position& base);

// The schema as SQLite keeps it: anything else in the file is not from us.
std::string expected_schema();
std::string schema_of(Database& database);

// A statement costs SQLite more than a small row does, so entries go in by so many at once.
constexpr std::size_t entries_at_once = 8;
std::string sql_to_append(std::size_t entries);

// All SQL that runs after creation.
struct LogStatements {
  Database& database;

  Statement read_entries{database,
                         "SELECT idx, term, log_hash, payload, checksum FROM entry ORDER BY idx"};
  Statement read_state{database,
                       "SELECT term, vote, end_idx, end_term, end_log_hash, checksum FROM state"};
  Statement read_identity{database,
                          "SELECT cluster, node, directory, incarnation, checksum FROM identity"};
  Statement read_base{database, "SELECT idx, term, log_hash, checksum FROM base"};
  Statement read_position{database, "SELECT idx, term, log_hash FROM entry WHERE idx = ?"};

  Statement cut{database, "DELETE FROM entry WHERE idx >= ?"};
  Statement compact{database, "DELETE FROM entry WHERE idx <= ?"};
  Statement write_base{database, "UPDATE base SET idx = ?, term = ?, log_hash = ?, checksum = ?"};
  Statement append_one{database, sql_to_append(1)};
  Statement append_many{database, sql_to_append(entries_at_once)};
  Statement write_state{database,
                        "UPDATE state SET term = ?, vote = ?, end_idx = ?, end_term = ?, "
                        "end_log_hash = ?, checksum = ?"};
  Statement write_identity{
      database,
      "UPDATE identity SET cluster = ?, node = ?, directory = ?, incarnation = ?, checksum = ?"};
};

void append_entries(LogStatements& statements, std::span<const Entry> entries);
void write_base_row(LogStatements& statements, const Position& base);
void write_state_row(LogStatements& statements, const StateRow& row);
void write_identity_row(LogStatements& statements, const Identity& identity);

// All three, each on a page that is written even if nothing on it changes. In the first transaction
// of a WAL: so nothing of an older raft.db beside this WAL passes for what it was.
void rewrite_rows(LogStatements& statements,
                  const Identity& identity,
                  const StateRow& row,
                  const Position& base);

}  // namespace graftd
