#include "store/log/tables.hpp"

#include "core/base/bytes.hpp"
#include "store/data_directory.hpp"

#include <fmt/format.h>

#include <array>

namespace graftd::store::log {

namespace {

constexpr std::array schema_statements = {
    "CREATE TABLE entry(idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, log_hash INTEGER NOT NULL, "
    "payload BLOB NOT NULL, checksum INTEGER NOT NULL) STRICT",
    "CREATE TABLE state(term INTEGER NOT NULL, vote TEXT, end_idx INTEGER NOT NULL, end_term "
    "INTEGER NOT NULL, end_log_hash INTEGER NOT NULL, segment INTEGER NOT NULL, writes INTEGER "
    "NOT NULL, checksum INTEGER NOT NULL) STRICT",
    "CREATE TABLE identity(cluster TEXT NOT NULL, node TEXT NOT NULL, directory INTEGER NOT NULL, "
    "incarnation INTEGER NOT NULL, checksum INTEGER NOT NULL) STRICT",
    "CREATE TABLE base(idx INTEGER NOT NULL, term INTEGER NOT NULL, log_hash INTEGER NOT NULL, "
    "checksum INTEGER NOT NULL) STRICT",
};

}  // namespace

Digest row_checksum(const Entry& entry) {
  std::array<char, 24> header;
  std::size_t offset = 0;
  for (std::uint64_t value : {entry.index.value, entry.term.value, entry.log_hash.value}) {
    for (int shift = 0; shift < 64; shift += 8) {
      header[offset++] = static_cast<char>(value >> shift);
    }
  }
  return digest_of(entry.payload, digest_of({header.data(), header.size()}));
}

Digest row_checksum(const HardStateRow& row) {
  std::string bytes = "state";
  ByteWriter writer(bytes);
  writer.varint(row.hard_state.term.value);
  writer.boolean(row.hard_state.vote.has_value());
  writer.text(row.hard_state.vote.value_or(NodeId{}).text);
  writer.varint(row.end.index.value);
  writer.varint(row.end.term.value);
  writer.varint(row.end.log_hash.value);
  writer.varint(row.segment);
  writer.varint(row.writes);
  return digest_of(bytes);
}

Digest row_checksum(const raft::Identity& identity) {
  std::string bytes = "identity";
  ByteWriter writer(bytes);
  writer.text(identity.cluster.text);
  writer.text(identity.node.text);
  writer.varint(identity.storage_id.value);
  writer.varint(identity.incarnation.value);
  return digest_of(bytes);
}

Digest base_row_checksum(const Position& base) {
  std::string bytes = "base";
  ByteWriter writer(bytes);
  writer.varint(base.index.value);
  writer.varint(base.term.value);
  writer.varint(base.log_hash.value);
  return digest_of(bytes);
}

std::string expected_schema() {
  std::string schema;
  for (const char* table : schema_statements) {
    schema += std::string(table) + "\n";
  }
  return schema;
}

std::string read_schema(Database& database) {
  std::string schema;
  Statement query(database, "SELECT sql FROM sqlite_schema ORDER BY rowid");
  while (query.step()) {
    schema += std::string(query.text(0)) + "\n";
  }
  return schema;
}

void create_tables(Database& database,
                   const raft::Identity& identity,
                   const HardStateRow& row,
                   const Position& base,
                   std::span<const Entry> entries) {
  Transaction transaction(database);
  database.execute(fmt::format("PRAGMA application_id={}", application_id));
  database.execute(fmt::format("PRAGMA user_version={}", format_version));
  for (const char* table : schema_statements) {
    database.execute(table);
  }
  PreparedStatements statements{database};
  rewrite_metadata_rows(statements, identity, row, base);
  append_entries(statements, entries);
  transaction.commit();
}

// OR FAIL spares SQLite a statement journal. A failure rolls back the whole transaction anyway.
std::string make_insert_sql(std::size_t row_count) {
  std::string sql = "INSERT OR FAIL INTO entry VALUES (?, ?, ?, ?, ?)";
  for (std::size_t row = 1; row < row_count; ++row) {
    sql += ", (?, ?, ?, ?, ?)";
  }
  return sql;
}

void append_entries(PreparedStatements& statements, std::span<const Entry> entries) {
  while (!entries.empty()) {
    const bool is_full_batch = entries.size() >= insert_batch_rows;
    Statement& append = is_full_batch ? statements.append_batch : statements.append_one;
    const std::size_t rows = is_full_batch ? insert_batch_rows : 1;
    for (std::size_t row = 0; row < rows; ++row) {
      const Entry& entry = entries[row];
      append.bind_row(row,
                      entry.index.value,
                      entry.term.value,
                      entry.log_hash.value,
                      Blob{entry.payload},
                      row_checksum(entry).value);
    }
    append.run();
    entries = entries.subspan(rows);
  }
}

void write_base_row(PreparedStatements& statements, const Position& base) {
  statements.write_base
      .bind(base.index.value, base.term.value, base.log_hash.value, base_row_checksum(base).value)
      .run();
}

void write_hard_state_row(PreparedStatements& statements, const HardStateRow& row) {
  const auto& vote = row.hard_state.vote;
  statements.write_hard_state
      .bind(row.hard_state.term.value,
            vote ? std::optional(vote->text) : std::nullopt,
            row.end.index.value,
            row.end.term.value,
            row.end.log_hash.value,
            row.segment,
            row.writes,
            row_checksum(row).value)
      .run();
}

void rewrite_metadata_rows(PreparedStatements& statements,
                           const raft::Identity& identity,
                           const HardStateRow& row,
                           const Position& base) {
  // Delete and insert the rows, because SQLite does not write a page for an UPDATE that changes
  // nothing.
  for (const char* sql : {"DELETE FROM identity",
                          "DELETE FROM state",
                          "DELETE FROM base",
                          "INSERT INTO identity VALUES ('', '', 0, 0, 0)",
                          "INSERT INTO state VALUES (0, NULL, 0, 0, 0, 0, 0, 0)",
                          "INSERT INTO base VALUES (0, 0, 0, 0)"}) {
    statements.database.execute(sql);
  }
  write_identity_row(statements, identity);
  write_hard_state_row(statements, row);
  write_base_row(statements, base);
}

void write_identity_row(PreparedStatements& statements, const raft::Identity& identity) {
  statements.write_identity
      .bind(std::string_view(identity.cluster.text),
            std::string_view(identity.node.text),
            identity.storage_id.value,
            identity.incarnation.value,
            row_checksum(identity).value)
      .run();
}

}  // namespace graftd::store::log
