#pragma once

#include "core/kv/command.hpp"
#include "core/kv/snapshot.hpp"
#include "store/sqlite.hpp"

#include <cstdint>
#include <string>

namespace graftd::store::state {

constexpr std::int64_t format_version = 6;
// "grfs": `file` and we know whose database it is.
constexpr std::int64_t application_id = 0x67726673;

// The one row of `snapshot`: which cells and records count, and what they are.
struct SnapshotRow {
  std::uint64_t generation = 0;
  NodeId node;
  StorageId storage_id;
  kv::SnapshotMetadata metadata;
};

// A row of `run`: some of its writes, as bytes (store/state/sorted_runs.hpp).
struct RunBlock {
  std::uint64_t run = 0;
  std::uint64_t number = 0;
  std::uint64_t writes = 0;
  std::string_view bytes;
};

// Each row carries one; they cover every column.
Digest row_checksum(const SnapshotRow& row, std::string_view metadata);
Digest large_value_checksum(std::uint64_t generation,
                            std::string_view key,
                            std::string_view value,
                            Revision revision);
Digest record_checksum(std::uint64_t generation, std::string_view name, std::string_view bytes);
Digest row_checksum(std::uint64_t generation, const RunBlock& block);

std::string encode_snapshot_metadata(const kv::SnapshotMetadata& metadata);

// An empty state of this node. One transaction; `database` must be an empty file.
void create_tables(Database& database, const NodeId& node, StorageId storage_id);
std::string expected_schema();

// All SQL that runs after creation.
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
  // In the order in which they were written.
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
  // Some at a time.
  Statement delete_blocks{database,
                          "DELETE FROM run WHERE (generation, number, part) IN (SELECT generation, "
                          "number, part FROM run WHERE generation = ? AND number = ? ORDER BY part "
                          "LIMIT ?)"};
  // What no generation that counts needs; some at a time.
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
  Statement newest_generation{
      database,
      "SELECT max(coalesce((SELECT max(generation) FROM large_value), 0), coalesce((SELECT "
      "max(generation) FROM metadata), 0), coalesce((SELECT max(generation) FROM run), 0))"};
};

void write_snapshot_row(PreparedStatements& statements, const SnapshotRow& row);
void write_large_value(PreparedStatements& statements,
                       std::uint64_t generation,
                       std::string_view key,
                       std::string_view value,
                       Revision revision);
void write_run_block(PreparedStatements& statements,
                     std::uint64_t generation,
                     const RunBlock& block);
// What `read_parts` or `read_next_part` stands at; the bytes are there until its next step.
// LogDamage if it does not match its checksum.
RunBlock read_run_block(Statement& query, std::uint64_t generation);
void write_record(PreparedStatements& statements,
                  std::uint64_t generation,
                  std::string_view name,
                  std::string_view bytes);

}  // namespace graftd::store::state
