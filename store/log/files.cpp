#include "store/log/files.hpp"

#include "core/ensure.hpp"
#include "core/entry.hpp"
#include "store/coalescing_vfs.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/log/incarnations_file.hpp"
#include "store/log/wal_check.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::store::log {

namespace {

constexpr std::size_t identity_file_bytes_max = 4096;
// Far above the real size of a WAL, which is about 4 MiB plus one batch.
constexpr std::size_t wal_bytes_max = std::size_t{1} << 30;

[[noreturn]] void throw_corruption(const DataDirectory& directory,
                                   const std::string& name,
                                   const std::string& problem) {
  throw StoreError(fmt::format("{} {}{}", directory.path_of(name), problem, damage_advice));
}

std::optional<IdentityFile> read_identity_file(const DataDirectory& directory) {
  const auto bytes = directory.read("identity", identity_file_bytes_max);
  if (!bytes) {
    return std::nullopt;
  }
  auto identity_file = decode_identity_file(*bytes);
  if (!identity_file) {
    throw_corruption(directory, "identity", "is damaged: it does not match its checksum");
  }
  return identity_file;
}

void check_node_id(const DataDirectory& directory, const NodeId& stored, const NodeId& expected) {
  if (stored != expected) {
    throw StoreError(
        fmt::format("data directory {} belongs to {}, not {}: give {} its own directory, or start "
                    "this node with -id {}",
                    directory.path(),
                    stored.text,
                    expected.text,
                    expected.text,
                    stored.text));
  }
}

// Runs before SQLite opens raft.db. SQLite would treat an empty file as a new database and delete
// the WAL, and would roll another program's journal back into the file.
void check_main_file(const DataDirectory& directory) {
  const auto header = directory.read("raft.db", 100);
  if (!header) {
    throw_corruption(directory, "raft.db", "is missing");
  }
  if (!has_valid_header(*header)) {
    throw_corruption(directory, "raft.db", "is damaged: invalid database header");
  }
  if (directory.contains("raft.db-journal")) {
    throw_corruption(directory,
                     "raft.db-journal",
                     "was not created by graftd: another program wrote to raft.db");
  }
}

// Throws StoreError if the WAL is corrupt, or if it is missing or empty after a crash.
void check_wal(const DataDirectory& directory,
               const std::string& wal,
               const IdentityFile& identity_file) {
  if (!is_unused_wal(wal)) {
    if (const auto corruption = find_wal_corruption(wal)) {
      throw_corruption(directory, "raft.db-wal", "is damaged: " + *corruption);
    }
  } else if (!identity_file.clean_shutdown) {
    throw_corruption(
        directory,
        "raft.db-wal",
        "is missing or empty, but the node did not shut down cleanly and this file held its "
        "latest writes (other programs that open raft.db delete it)");
  }
}

void check_against_identity_file(const DataDirectory& directory,
                                 VerifiedLog& log,
                                 const IdentityFile& identity_file) {
  const raft::Identity& stored = log.stored.identity;
  const raft::Identity& expected = identity_file.identity;
  const bool is_other_cluster =
      !expected.cluster.text.empty() && stored.cluster != expected.cluster;
  if (stored.storage_id != expected.storage_id || stored.node != expected.node ||
      is_other_cluster) {
    throw_corruption(directory, "raft.db", "comes from another data directory");
  }
  if (stored.incarnation < expected.incarnation) {
    throw_corruption(directory,
                     "raft.db",
                     fmt::format("is an old copy: its incarnation is {}, but the directory's is {}",
                                 stored.incarnation.value,
                                 expected.incarnation.value));
  }
  if (identity_file.clean_shutdown && identity_file.rows_digest &&
      compute_rows_digest(log.database) != *identity_file.rows_digest) {
    throw_corruption(
        directory,
        "raft.db",
        "is an old copy: its term, vote or log differ from those recorded at shutdown");
  }
}

std::unique_ptr<VerifiedLog> open_database(const DataDirectory& directory) {
  std::unique_ptr<VerifiedLog> log;
  with_read_errors_translated(
      directory,
      "raft.db",
      [&] {
        Database database(
            directory.real_path_of("raft.db"), Database::OpenMode::existing, coalescing_vfs());
        check_format(database);
        log = std::make_unique<VerifiedLog>(std::move(database));
        log->stored = read_log(log->statements);
        check_page_integrity(log->database);
      },
      [&](const std::string& problem) { throw_corruption(directory, "raft.db", problem); });
  return log;
}

}  // namespace

Position last_position(const raft::RecoveredLog& recovered) {
  return recovered.entries.empty() ? recovered.base : position_of(recovered.entries.back());
}

void create_log_database(DataDirectory& directory,
                         const raft::Identity& identity,
                         const raft::RecoveredLog& initial) {
  create_database(directory, "raft.db", [&](Database& database) {
    create_tables(database, identity, initial);
  });
}

NodeId read_node_id(const DataDirectory& directory) {
  const std::optional<IdentityFile> identity_file = read_identity_file(directory);
  if (!identity_file) {
    throw StoreError(fmt::format(
        "data directory {} contains no node data; use an existing node's directory, or pass -id",
        directory.path()));
  }
  return identity_file->identity.node;
}

std::unique_ptr<VerifiedLog> open_and_verify_log(DataDirectory& directory,
                                                 const NodeId& expected_node) {
  const LoadProgress::Scope loading(directory.load_progress(), "raft.db");
  const std::optional<IdentityFile> identity_file = read_identity_file(directory);
  if (identity_file) {
    check_node_id(directory, identity_file->identity.node, expected_node);
  }
  check_main_file(directory);
  const bool has_started = identity_file && identity_file->identity.incarnation.value > 0;
  const std::string wal = directory.read("raft.db-wal", wal_bytes_max).value_or("");
  if (has_started) {
    check_wal(directory, wal, *identity_file);
  }
  std::unique_ptr<VerifiedLog> log = open_database(directory);
  log->wal_is_torn = !is_unused_wal(wal) && lacks_complete_transaction(wal);
  check_node_id(directory, log->stored.identity.node, expected_node);
  if (identity_file) {
    check_against_identity_file(directory, *log, *identity_file);
  } else if (log->stored.identity.incarnation.value > 0) {
    throw_corruption(directory, "identity", "is missing although raft.db exists");
  }
  log->is_first_start = !identity_file;
  log->stored.recovered.peer_incarnations = read_incarnations_file(directory, log->stored.identity);
  return log;
}

// The WAL is checkpointed first, so that the next commit restarts it with new salts. Torn frames
// that a crash left at its end then cannot be confused with new ones (store/log/wal_check.hpp).
// SQLite does not restart a WAL that has no complete transaction, so such a WAL is truncated
// instead, with the same steps as in a clean shutdown.
void begin_incarnation(DataDirectory& directory, VerifiedLog& log, Incarnation min_previous) {
  raft::Identity& identity = log.stored.identity;
  if (log.is_first_start) {
    write_identity_file(directory, {.identity = identity, .clean_shutdown = false});
  }
  try {
    log.database.checkpoint();
    if (log.wal_is_torn) {
      write_identity_file(directory,
                          {.identity = identity,
                           .clean_shutdown = true,
                           .rows_digest = compute_rows_digest(log.database)});
      log.database.checkpoint_and_truncate_wal();
    }
    identity.incarnation = std::max(identity.incarnation, min_previous).next();
    identity.incarnations.insert(identity.incarnations.begin(), identity.incarnation);
    identity.incarnations.resize(
        std::min(identity.incarnations.size(), raft::incarnation_history_max));
    const raft::RecoveredLog& recovered = log.stored.recovered;
    Transaction transaction(log.database);
    rewrite_metadata_rows(log.statements,
                          identity,
                          {.hard_state = recovered.hard_state, .end = last_position(recovered)},
                          recovered.base);
    transaction.commit();
    write_incarnations_file(directory, identity, recovered.peer_incarnations);
  } catch (const SqliteError& error) {
    throw StoreError(
        fmt::format("cannot write {}: {}; free space or repair the disk, and start again",
                    directory.path_of("raft.db"),
                    error.what()));
  }
  write_identity_file(directory, {.identity = identity, .clean_shutdown = false});
}

void write_identity_file(DataDirectory& directory, const IdentityFile& identity_file) {
  directory.replace("identity", encode_identity_file(identity_file));
}

namespace {

constexpr std::string_view identity_file_header = "graftd data directory, format 1; do not edit\n";

std::optional<std::uint64_t> parse_uint64(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) {
    return std::nullopt;
  }
  return value;
}

// Removes the line "name value\n" from the front of `input` and returns the value. Returns an empty
// view if `input` does not begin with that field.
std::string_view consume_field(std::string_view& input, const std::string& name) {
  const std::size_t end = input.find('\n');
  if (end == std::string_view::npos || !input.starts_with(name + " ")) {
    return {};
  }
  const std::string_view value = input.substr(0, end).substr(name.size() + 1);
  input.remove_prefix(end + 1);
  return value;
}

}  // namespace

std::string encode_identity_file(const IdentityFile& identity_file) {
  const raft::Identity& identity = identity_file.identity;
  ensure((identity.cluster.text + identity.node.text).find('\n') == std::string::npos,
         "cluster and node IDs contain no newline");
  std::string text(identity_file_header);
  text += fmt::format("cluster {}\n", identity.cluster.text);
  text += fmt::format("node {}\n", identity.node.text);
  text += fmt::format("directory {}\n", identity.storage_id.value);
  text += fmt::format("incarnation {}\n", identity.incarnation.value);
  text += fmt::format("stopped {}\n", identity_file.clean_shutdown ? 1 : 0);
  if (identity_file.rows_digest) {
    text += fmt::format("rows {}\n", identity_file.rows_digest->value);
  }
  const Digest checksum = digest_of(text);
  return fmt::format("{}sum {}\n", text, checksum.value);
}

std::optional<IdentityFile> decode_identity_file(std::string_view bytes) {
  if (!bytes.starts_with(identity_file_header)) {
    return std::nullopt;
  }
  std::string_view input = bytes.substr(identity_file_header.size());
  const std::string_view cluster = consume_field(input, "cluster");
  const std::string_view node = consume_field(input, "node");
  const auto storage_id = parse_uint64(consume_field(input, "directory"));
  const auto incarnation = parse_uint64(consume_field(input, "incarnation"));
  const auto clean_shutdown = parse_uint64(consume_field(input, "stopped"));
  const bool has_rows_digest = input.starts_with("rows ");
  const auto rows_digest =
      has_rows_digest ? parse_uint64(consume_field(input, "rows")) : std::nullopt;
  const Digest checksum = digest_of(bytes.substr(0, bytes.size() - input.size()));
  const auto stored_checksum = parse_uint64(consume_field(input, "sum"));
  if (!storage_id || !incarnation || !clean_shutdown ||
      has_rows_digest != rows_digest.has_value() || stored_checksum != checksum.value ||
      !input.empty()) {
    return std::nullopt;
  }
  return IdentityFile{
      .identity = {.cluster = {std::string(cluster)},
                   .node = {std::string(node)},
                   .storage_id = {*storage_id},
                   .incarnation = {*incarnation}},
      .clean_shutdown = *clean_shutdown == 1,
      .rows_digest = rows_digest ? std::optional(Digest{*rows_digest}) : std::nullopt};
}

}  // namespace graftd::store::log
