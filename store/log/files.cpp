#include "store/log/files.hpp"

#include "core/ensure.hpp"
#include "core/entry.hpp"
#include "store/coalescing_vfs.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/log/incarnations_file.hpp"
#include "store/log/wal_check.hpp"

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

constexpr std::size_t mark_bytes_max = 4096;
// A WAL is as large as a checkpoint lets it get, 4 MiB, and one batch.
constexpr std::size_t wal_bytes_max = std::size_t{1} << 30;

constexpr const char* way_out =
    ". Nothing was changed. The node cannot start, because it may have lost votes or acknowledged "
    "entries. Restore an intact copy of the whole directory as it was when the node last stopped, "
    "or delete the directory and start the node with -join";

[[noreturn]] void refuse(const DataDirectory& directory,
                         const std::string& name,
                         const std::string& what) {
  throw StoreError(directory.path_of(name) + " " + what + way_out);
}

std::optional<DirectoryMark> read_mark(const DataDirectory& directory) {
  const auto bytes = directory.read("identity", mark_bytes_max);
  if (!bytes) {
    return std::nullopt;
  }
  auto mark = decode_mark(*bytes);
  if (!mark) {
    refuse(directory, "identity", "is damaged: it does not match its checksum");
  }
  return mark;
}

void check_node(const DataDirectory& directory, const NodeId& held, const NodeId& expected) {
  if (held != expected) {
    throw StoreError("data directory " + directory.path() + " belongs to " + held.text + ", not " +
                     expected.text + ": give " + expected.text +
                     " its own directory, or start this node with -id " + held.text);
  }
}

// SQLite itself would take an empty file for a new database and delete the WAL, and would roll a
// foreign journal back into the file. So look before it does.
void check_main_file(const DataDirectory& directory) {
  const auto header = directory.read("raft.db", 100);
  if (!header) {
    refuse(directory, "raft.db", "is missing");
  }
  if (!has_our_header(*header)) {
    refuse(directory, "raft.db", "is damaged: invalid database header");
  }
  if (directory.holds("raft.db-journal")) {
    refuse(directory,
           "raft.db-journal",
           "was not created by graftd: another program wrote to raft.db");
  }
}

void check_wal(const DataDirectory& directory, const std::string& wal, const DirectoryMark& mark) {
  if (!is_unused_wal(wal)) {
    if (const auto damage = damage_in_wal(wal)) {
      refuse(directory, "raft.db-wal", "is damaged: " + *damage);
    }
  } else if (!mark.stopped) {
    refuse(directory,
           "raft.db-wal",
           "is missing or empty, but the node did not shut down cleanly and this file held its "
           "latest writes (other programs that open raft.db delete it)");
  }
}

void check_against_mark(const DataDirectory& directory,
                        CheckedLog& log,
                        const DirectoryMark& mark) {
  const Identity& stored = log.stored.identity;
  const Identity& noted = mark.identity;
  const bool other_cluster = !noted.cluster.text.empty() && stored.cluster != noted.cluster;
  if (stored.directory != noted.directory || stored.node != noted.node || other_cluster) {
    refuse(directory, "raft.db", "comes from another data directory");
  }
  if (stored.incarnation < noted.incarnation) {
    refuse(directory,
           "raft.db",
           "is an old copy: its incarnation is " + std::to_string(stored.incarnation.value) +
               ", but the directory's is " + std::to_string(noted.incarnation.value));
  }
  if (mark.stopped && mark.rows && digest_of_rows(log.database) != *mark.rows) {
    refuse(directory,
           "raft.db",
           "is an old copy: its term, vote or log differ from those recorded at shutdown");
  }
}

std::unique_ptr<CheckedLog> open_database(const DataDirectory& directory) {
  std::unique_ptr<CheckedLog> log;
  read_database(
      directory,
      "raft.db",
      [&] {
        Database database(
            directory.real_path_of("raft.db"), Database::Kind::existing, gathered_files());
        check_format(database);
        log = std::make_unique<CheckedLog>(std::move(database));
        log->stored = read_log(log->statements);
        check_pages(log->database);
      },
      [&](const std::string& what) { refuse(directory, "raft.db", what); });
  return log;
}

}  // namespace

Position end_of(const RecoveredLog& recovered) {
  return recovered.entries.empty() ? recovered.base : position_of(recovered.entries.back());
}

void make_log_file(DataDirectory& directory, const Identity& identity, const RecoveredLog& first) {
  make_database(
      directory, "raft.db", [&](Database& database) { create_tables(database, identity, first); });
}

NodeId node_in(const DataDirectory& directory) {
  const std::optional<DirectoryMark> mark = read_mark(directory);
  if (!mark) {
    throw StoreError("data directory " + directory.path() +
                     " contains no node data; use an existing node's directory, or pass -id");
  }
  return mark->identity.node;
}

std::unique_ptr<CheckedLog> check_log(DataDirectory& directory, const NodeId& expected_node) {
  const std::optional<DirectoryMark> mark = read_mark(directory);
  if (mark) {
    check_node(directory, mark->identity.node, expected_node);
  }
  check_main_file(directory);
  const bool started = mark && mark->identity.incarnation.value > 0;
  const std::string wal = directory.read("raft.db-wal", wal_bytes_max).value_or("");
  if (started) {
    check_wal(directory, wal, *mark);
  }
  std::unique_ptr<CheckedLog> log = open_database(directory);
  log->wal_is_torn = !is_unused_wal(wal) && holds_nothing_whole(wal);
  check_node(directory, log->stored.identity.node, expected_node);
  if (mark) {
    check_against_mark(directory, *log, *mark);
  } else if (log->stored.identity.incarnation.value > 0) {
    refuse(directory, "identity", "is missing although raft.db exists");
  }
  log->first_start = !mark;
  log->stored.recovered.starts = read_starts(directory, log->stored.identity);
  return log;
}

// The WAL goes into raft.db first, so that the next commit starts it anew: what a crash left torn
// behind its end never mixes with what comes now (store/log/wal_check.hpp). Where nothing in it is
// whole there is nothing to start anew from, and it is emptied, as in an orderly stop.
void count_start(DataDirectory& directory, CheckedLog& log, Incarnation before) {
  Identity& identity = log.stored.identity;
  if (log.first_start) {
    write_mark(directory, {.identity = identity, .stopped = false});
  }
  try {
    log.database.checkpoint();
    if (log.wal_is_torn) {
      write_mark(directory,
                 {.identity = identity, .stopped = true, .rows = digest_of_rows(log.database)});
      log.database.checkpoint_and_empty_wal();
    }
    identity.incarnation = std::max(identity.incarnation, before).next();
    identity.starts.insert(identity.starts.begin(), identity.incarnation);
    identity.starts.resize(std::min(identity.starts.size(), starts_told_max));
    const RecoveredLog& recovered = log.stored.recovered;
    Transaction transaction(log.database);
    rewrite_rows(log.statements,
                 identity,
                 {.hard_state = recovered.hard_state, .end = end_of(recovered)},
                 recovered.base);
    transaction.commit();
    write_starts(directory, identity, recovered.starts);
  } catch (const SqliteError& error) {
    throw StoreError("cannot write " + directory.path_of("raft.db") + ": " + error.what() +
                     "; free space or repair the disk, and start again");
  }
  write_mark(directory, {.identity = identity, .stopped = false});
}

void write_identity(CheckedLog& log) {
  Transaction transaction(log.database);
  write_identity_row(log.statements, log.stored.identity);
  transaction.commit();
}

void write_mark(DataDirectory& directory, const DirectoryMark& mark) {
  directory.replace("identity", encode_mark(mark));
}

namespace {

constexpr std::string_view title = "graftd data directory, format 1; do not edit\n";

std::optional<std::uint64_t> number_from(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) {
    return std::nullopt;
  }
  return value;
}

// Cuts "name value\n" off the front.
std::string_view take_line(std::string_view& rest, const std::string& name) {
  const std::size_t end = rest.find('\n');
  if (end == std::string_view::npos || !rest.starts_with(name + " ")) {
    return {};
  }
  const std::string_view value = rest.substr(0, end).substr(name.size() + 1);
  rest.remove_prefix(end + 1);
  return value;
}

}  // namespace

std::string encode_mark(const DirectoryMark& mark) {
  const Identity& identity = mark.identity;
  ensure((identity.cluster.text + identity.node.text).find('\n') == std::string::npos,
         "names are one line");
  std::string text(title);
  text += "cluster " + identity.cluster.text + "\n";
  text += "node " + identity.node.text + "\n";
  text += "directory " + std::to_string(identity.directory.value) + "\n";
  text += "incarnation " + std::to_string(identity.incarnation.value) + "\n";
  text += "stopped " + std::to_string(mark.stopped ? 1 : 0) + "\n";
  if (mark.rows) {
    text += "rows " + std::to_string(mark.rows->value) + "\n";
  }
  const Digest sum = digest_of(text);
  return text + "sum " + std::to_string(sum.value) + "\n";
}

std::optional<DirectoryMark> decode_mark(std::string_view bytes) {
  if (!bytes.starts_with(title)) {
    return std::nullopt;
  }
  std::string_view rest = bytes.substr(title.size());
  const std::string_view cluster = take_line(rest, "cluster");
  const std::string_view node = take_line(rest, "node");
  const auto directory = number_from(take_line(rest, "directory"));
  const auto incarnation = number_from(take_line(rest, "incarnation"));
  const auto stopped = number_from(take_line(rest, "stopped"));
  const bool has_rows = rest.starts_with("rows ");
  const auto rows = has_rows ? number_from(take_line(rest, "rows")) : std::nullopt;
  const Digest sum = digest_of(bytes.substr(0, bytes.size() - rest.size()));
  const auto written_sum = number_from(take_line(rest, "sum"));
  if (!directory || !incarnation || !stopped || has_rows != rows.has_value() ||
      written_sum != sum.value || !rest.empty()) {
    return std::nullopt;
  }
  return DirectoryMark{.identity = {.cluster = {std::string(cluster)},
                                    .node = {std::string(node)},
                                    .directory = {*directory},
                                    .incarnation = {*incarnation}},
                       .stopped = *stopped == 1,
                       .rows = rows ? std::optional(Digest{*rows}) : std::nullopt};
}

}  // namespace graftd
