#include "store/state/tables.hpp"

#include "core/kv/snapshot.hpp"
#include "store/data_directory.hpp"
#include "store/log/recovery.hpp"

#include <fmt/format.h>

#include <array>

namespace graftd::store::state {

namespace {

// `block` has a separate index instead of being WITHOUT ROWID. In such a table, SQLite reads the
// whole of each large row whose key it compares.
constexpr std::array schema_statements = {
    "CREATE TABLE metadata(generation INTEGER NOT NULL, name BLOB NOT NULL, bytes BLOB NOT NULL, "
    "checksum INTEGER NOT NULL, PRIMARY KEY(generation, name)) STRICT, WITHOUT ROWID",
    "CREATE TABLE block(generation INTEGER NOT NULL, number INTEGER NOT NULL, oldest INTEGER NOT "
    "NULL, checksum INTEGER NOT NULL, values_checksum INTEGER NOT NULL, keys BLOB NOT NULL, vals "
    "BLOB NOT NULL) STRICT",
    "CREATE UNIQUE INDEX block_number ON block(generation, number)",
    "CREATE TABLE snapshot(generation INTEGER NOT NULL, node TEXT NOT NULL, directory INTEGER NOT "
    "NULL, head BLOB NOT NULL, checksum INTEGER NOT NULL) STRICT",
};

}  // namespace

Digest row_checksum(const SnapshotRow& row, std::string_view metadata) {
  std::string bytes = "head";
  ByteWriter writer(bytes);
  writer.varint(row.generation);
  writer.text(row.node.text);
  writer.varint(row.storage_id.value);
  writer.text(metadata);
  return digest_of(bytes);
}

Digest record_checksum(std::uint64_t generation, std::string_view name, std::string_view bytes) {
  return digest_of(bytes, digest_of(name, digest_of("record", {generation})));
}

std::string encode_snapshot_metadata(const kv::SnapshotMetadata& metadata) {
  std::string bytes;
  ByteWriter writer(bytes);
  kv::write_snapshot_metadata(writer, metadata);
  return bytes;
}

std::string expected_schema() {
  std::string schema;
  for (const char* table : schema_statements) {
    schema += std::string(table) + "\n";
  }
  return schema;
}

void create_tables(Database& database, const NodeId& node, StorageId storage_id) {
  database.execute("PRAGMA auto_vacuum=INCREMENTAL");
  Transaction transaction(database);
  database.execute(fmt::format("PRAGMA application_id={}", application_id));
  database.execute(fmt::format("PRAGMA user_version={}", format_version));
  for (const char* table : schema_statements) {
    database.execute(table);
  }
  database.execute("INSERT INTO snapshot VALUES (0, '', 0, x'', 0)");
  PreparedStatements statements{database};
  write_snapshot_row(statements,
                     {.generation = 1, .node = node, .storage_id = storage_id, .metadata = {}});
  transaction.commit();
}

void write_snapshot_row(PreparedStatements& statements, const SnapshotRow& row) {
  const std::string metadata = encode_snapshot_metadata(row.metadata);
  statements.write_snapshot
      .bind(row.generation,
            std::string_view(row.node.text),
            row.storage_id.value,
            Blob{metadata},
            row_checksum(row, metadata).value)
      .run();
}

void write_record(PreparedStatements& statements,
                  std::uint64_t generation,
                  std::string_view name,
                  std::string_view bytes) {
  statements.write_record
      .bind(generation, Blob{name}, Blob{bytes}, record_checksum(generation, name, bytes).value)
      .run();
}

}  // namespace graftd::store::state
