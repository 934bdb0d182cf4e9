#include "store/log/files.hpp"

#include "core/base/bytes.hpp"
#include "core/base/ensure.hpp"
#include "core/cluster/entry.hpp"
#include "core/text/number.hpp"
#include "store/coalescing_vfs.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/log/incarnations_file.hpp"
#include "store/log/wal_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::store::log {

namespace {

constexpr std::size_t identity_file_bytes_max = 4096;
// Far above the real size of a WAL, which is at most 128 MiB plus one batch.
constexpr std::size_t wal_bytes_max = std::size_t{1} << 30;

[[noreturn]] void throw_corruption(const DataDirectory& directory,
                                   const std::string& name,
                                   const std::string& problem) {
  throw DamagedFileError(directory.path_of(name) + " " + problem);
}

// Files that were mixed up or edited are an operator's mistake, which no repair should hide.
[[noreturn]] void throw_foreign(const DataDirectory& directory,
                                const std::string& name,
                                const std::string& problem) {
  throw VerificationError(directory.path_of(name) + " " + problem);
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

// Runs before SQLite opens the file. SQLite would treat an empty file as a new database and delete
// the WAL, and would roll another program's journal back into the file.
void check_main_file(const DataDirectory& directory, const std::string& name) {
  const auto header = directory.read(name, 100);
  if (!header) {
    throw_corruption(directory, name, "is missing");
  }
  if (!has_valid_header(*header, Journal::wal)) {
    throw_corruption(directory, name, "is damaged: invalid database header");
  }
  if (directory.contains(name + "-journal")) {
    throw_foreign(directory,
                  name + "-journal",
                  "was not created by graftd: another program wrote to " + name);
  }
}

// Returns the contents of the WAL of a segment that may be needed. Throws StoreError if it is
// corrupt.
std::string read_wal(const DataDirectory& directory, const std::string& name, bool has_started) {
  std::string wal = directory.read(name, wal_bytes_max).value_or("");
  if (const auto corruption = find_wal_corruption(wal);
      corruption && has_started && !is_unused_wal(wal)) {
    throw_corruption(directory, name, "is damaged: " + *corruption);
  }
  return wal;
}

void read_segment(const DataDirectory& directory,
                  std::uint64_t number,
                  const std::function<void()>& read) {
  const std::string name = segment_file(number);
  with_read_errors_translated(directory, name, read, [&](const std::string& problem) {
    throw_corruption(directory, name, problem);
  });
}

// Like open_segment(), but first verifies the WAL.
std::unique_ptr<Segment> open_stored_segment(const DataDirectory& directory,
                                             const IdentityFile& identity_file,
                                             std::uint64_t number) {
  const std::string name = segment_file(number);
  check_main_file(directory, name);
  const bool has_started = identity_file.identity.incarnation.value > 0;
  const std::string wal = read_wal(directory, name + "-wal", has_started);
  if (is_unused_wal(wal) && has_started && !identity_file.clean_shutdown &&
      number == identity_file.segment) {
    throw_corruption(
        directory,
        name + "-wal",
        "is missing or empty, but the node did not shut down cleanly and this file held its "
        "latest writes (other programs that open " +
            name + " delete it)");
  }
  std::unique_ptr<Segment> segment = open_segment(directory, number);
  segment->wal_is_torn = !is_unused_wal(wal) && lacks_complete_transaction(wal);
  return segment;
}

[[noreturn]] void throw_too_large(const DataDirectory& directory) {
  std::uint64_t bytes = 0;
  for (const std::string& name : {segment_file(0), segment_file(1)}) {
    bytes += directory.file_size(name) + directory.file_size(name + "-wal");
  }
  throw StoreTooLargeError(bytes);
}

Digest digest_of_vote(const raft::HardState& state) {
  return digest_of(state.vote.value_or(NodeId{}).text, {state.term.value});
}

// Writes are counted, so a later truncation or snapshot never looks like a loss. Without its
// earlier incarnations, the directory looks rolled back to the peers too.
void read_synced_file(const DataDirectory& directory, VerifiedLog& log) {
  const std::string bytes = directory.read(synced_file, identity_file_bytes_max).value_or("");
  ByteReader in(bytes);
  const std::uint64_t writes = in.varint();
  const Position end = read_position(in);
  const Digest vote{in.fixed64()};
  const Index commit{in.varint()};
  const Digest checksum =
      digest_of(bytes.substr(0, bytes.size() - in.remaining()), {log.identity.storage_id.value});
  const HardStateRow& row = log.current->row;
  if (in.fixed64() != checksum.value) {
    return;
  }
  if (writes <= row.writes) {
    log.recovered.commit = std::min(commit, row.end.index);
  } else if (end != row.end || vote != digest_of_vote(row.hard_state)) {
    log.loss = fmt::format("{} is damaged: it had fsynced {}, but ends with entry {}",
                           directory.path_of(segment_file(row.segment) + "-wal"),
                           end != row.end
                               ? fmt::format("entry {} of term {}", end.index.value, end.term.value)
                               : "a later term or vote",
                           row.end.index.value);
    log.incarnations.lost = std::max(log.incarnations.lost, log.identity.incarnation);
    log.identity.incarnations.clear();
  }
}

}  // namespace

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

// A crash may have left the other file in any state, so its problems count only if it is needed.
// It has the next segment if the `identity` file was not updated yet.
void read_log(const DataDirectory& directory,
              const IdentityFile& identity_file,
              VerifiedLog& log,
              std::uint64_t memory_left) {
  for (const std::string& name : {segment_file(0), segment_file(1)}) {
    if (directory.file_size(name + "-wal") > memory_left) {  // A WAL is verified in memory.
      throw_too_large(directory);
    }
  }
  log.current = open_stored_segment(directory, identity_file, identity_file.segment);
  std::exception_ptr previous_error;
  try {
    log.previous = open_stored_segment(directory, identity_file, identity_file.segment + 1);
    if (log.previous->row.segment > log.current->row.segment) {
      std::swap(log.current, log.previous);
    }
  } catch (const StoreError&) {
    previous_error = std::current_exception();
  }
  PreparedStatements& current = log.current->statements;
  const HardStateRow& row = log.current->row;
  const auto read_up_to = [&](Segment& segment, Index end, Index last) {
    if (!read_entries(segment.statements, end, log.recovered, memory_left)) {
      throw_too_large(directory);
    }
    if (const Index found = last_position(log.recovered).index; found != last) {
      throw CorruptionError(fmt::format(
          "the log ends with entry {}, but was written up to entry {}", found.value, last.value));
    }
    check_page_integrity(segment.database);
  };
  log.recovered.hard_state = row.hard_state;
  read_segment(directory, row.segment, [&] {
    log.identity = read_identity(current.read_identity);
    log.recovered.base = read_base(current.read_base);
    current.read_first_index.bind(log.recovered.base.index.value, row.end.index.value + 1).step();
    log.first_in_current = {current.read_first_index.integer(0)};
    current.read_first_index.reset();
  });
  if (row.segment > 0 && log.first_in_current > log.recovered.base.index.next()) {
    if (previous_error) {
      std::rethrow_exception(previous_error);
    }
    read_segment(directory, row.segment - 1, [&] {
      read_up_to(*log.previous, log.first_in_current, log.first_in_current.prev());
    });
  } else {
    log.previous.reset();
  }
  read_segment(directory, row.segment, [&] {
    read_up_to(*log.current, {std::numeric_limits<std::int64_t>::max()}, row.end.index);
    if (last_position(log.recovered) != row.end) {
      throw CorruptionError("the last entry is not the one that was written");
    }
  });
}

void check_against_identity_file(const DataDirectory& directory,
                                 VerifiedLog& log,
                                 const IdentityFile& identity_file) {
  const raft::Identity& stored = log.identity;
  const raft::Identity& expected = identity_file.identity;
  const std::string name = segment_file(log.current->row.segment);
  const bool is_other_cluster =
      !expected.cluster.text.empty() && stored.cluster != expected.cluster;
  if (stored.storage_id != expected.storage_id || stored.node != expected.node ||
      is_other_cluster) {
    throw_foreign(directory, name, "comes from another data directory");
  }
  if (stored.incarnation < expected.incarnation) {
    throw_corruption(directory,
                     name,
                     fmt::format("is an old copy: its incarnation is {}, but the directory's is {}",
                                 stored.incarnation.value,
                                 expected.incarnation.value));
  }
  if (log.current->row.segment < identity_file.segment) {
    throw_corruption(directory,
                     segment_file(identity_file.segment),
                     "is an old copy: it has an earlier segment of the log");
  }
  if (identity_file.clean_shutdown && identity_file.rows_digest &&
      compute_rows_digest(log.current->database) != *identity_file.rows_digest) {
    throw_corruption(
        directory,
        name,
        "is an old copy: its term, vote or log differ from those recorded at shutdown");
  }
  if (log.current->row.writes < identity_file.writes) {
    throw_corruption(directory,
                     name + "-wal",
                     fmt::format("is truncated or an old copy: at least {} writes are missing",
                                 identity_file.writes - log.current->row.writes));
  }
}

std::string encode_synced_file(StorageId owner, const HardStateRow& row, Index commit) {
  std::string bytes;
  ByteWriter out(bytes);
  out.varint(row.writes);
  write_position(out, row.end);
  out.fixed64(digest_of_vote(row.hard_state).value);
  out.varint(commit.value);
  out.fixed64(digest_of(bytes, {owner.value}).value);
  bytes.resize(page_bytes(Journal::wal));  // Overwriting a whole page needs no read.
  return bytes;
}

const char* repair_small_file(DataDirectory& directory, VerifiedLog& log) {
  if (!reread_from_device(directory, "identity") ||
      !decode_identity_file(directory.read("identity", identity_file_bytes_max).value_or(""))) {
    write_identity_file(directory, log, LogUse::open);
    return "identity";
  }
  if (!reread_from_device(directory, "incarnations") ||
      !has_incarnations_file(directory, log.identity, log.incarnations)) {
    write_incarnations_file(directory, log.identity, log.incarnations);
    return "incarnations";
  }
  return nullptr;
}

std::unique_ptr<Segment> open_segment(const DataDirectory& directory, std::uint64_t number) {
  std::unique_ptr<Segment> segment;
  read_segment(directory, number, [&] {
    Database database(directory.real_path_of(segment_file(number)), Journal::wal, coalescing_vfs());
    check_format(database);
    segment = std::make_unique<Segment>(std::move(database));
    if (segment->row.segment != 0 && segment_file(segment->row.segment) != segment_file(number)) {
      throw CorruptionError("it is a copy of " + segment_file(segment->row.segment));
    }
  });
  for (const std::string& name : {segment_file(number), segment_file(number) + "-wal"}) {
    segment->inodes[name] = directory.inode_of(name);
  }
  return segment;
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
                                                 const NodeId& expected_node,
                                                 std::uint64_t memory_max) {
  directory.check_format();
  const LoadProgress::Scope loading(directory.load_progress(), "raft.db");
  const std::optional<IdentityFile> identity_file = read_identity_file(directory);
  if (identity_file) {
    check_node_id(directory, identity_file->identity.node, expected_node);
  }
  auto log = std::make_unique<VerifiedLog>();
  read_log(directory, identity_file.value_or(IdentityFile{}), *log, memory_max);
  check_node_id(directory, log->identity.node, expected_node);
  if (identity_file) {
    check_against_identity_file(directory, *log, *identity_file);
  } else if (log->identity.incarnation.value > 0) {
    throw_corruption(directory, "identity", "is missing although raft.db exists");
  }
  log->is_first_start = !identity_file;
  log->incarnations = read_incarnations_file(directory, log->identity);
  read_synced_file(directory, *log);
  log->recovered.peer_incarnations = log->incarnations.peers;
  log->recovered.lost_incarnation = log->incarnations.lost;
  log->recovered.damaged_incarnation = log->incarnations.damaged;
  log->recovered.integrity_record = log->incarnations.integrity_record;
  return log;
}

// The WAL is checkpointed first, so that the next commit restarts it with new salts. Torn frames
// that a crash left at its end then cannot be confused with new ones (store/log/wal_check.hpp).
// SQLite does not restart a WAL that has no complete transaction, so such a WAL is truncated
// instead, with the same steps as in a clean shutdown. On a nearly full disk the checkpoint is
// postponed, as it is after a failed write, so that the node can serve reads and deletes.
void begin_incarnation(DataDirectory& directory, VerifiedLog& log, Incarnation min_previous) {
  raft::Identity& identity = log.identity;
  Segment& segment = *log.current;
  if (log.is_first_start) {
    write_identity_file(directory, log, LogUse::open);
  }
  const bool is_recorded = read_identity_file(directory)->segment == segment.row.segment;
  if (!log.previous && is_recorded) {
    discard_previous_segment(directory, log);  // The checkpoint may need the space.
  }
  try {
    log.needs_checkpoint = !can_checkpoint(directory, segment);
    if (!log.needs_checkpoint) {
      segment.database.checkpoint();
    }
    if (segment.wal_is_torn) {
      write_identity_file(directory, log, LogUse::closed);
      segment.database.checkpoint_and_truncate_wal();
    }
    identity.incarnation =
        std::max({identity.incarnation, min_previous, log.incarnations.lost}).next();
    identity.incarnations.insert(identity.incarnations.begin(), identity.incarnation);
    identity.incarnations.resize(
        std::min(identity.incarnations.size(), raft::incarnation_history_max));
    Transaction transaction(segment.database);
    rewrite_metadata_rows(segment.statements, identity, segment.row, log.recovered.base);
    transaction.commit();
    write_incarnations_file(directory, identity, log.incarnations);
  } catch (const SqliteError& error) {
    throw StoreError(fmt::format("cannot write {}: {}; correct the cause, and start again",
                                 directory.path_of(segment_file(segment.row.segment)),
                                 error.what()));
  }
  write_identity_file(directory, log, LogUse::open);
}

bool can_checkpoint(const DataDirectory& directory, Segment& segment) {
  constexpr std::uint64_t spare_bytes = 1 << 20;
  const std::string name = segment_file(segment.row.segment);
  const auto pages =
      static_cast<std::uint64_t>(segment.database.query_integer("PRAGMA page_count"));
  const std::uint64_t bytes = pages * page_bytes(Journal::wal);
  const std::uint64_t growth = bytes - std::min<std::uint64_t>(bytes, directory.file_size(name));
  return growth == 0 || directory.free_bytes() >= growth + spare_bytes;
}

// The `identity` file changes first, so that no later start reads the damaged segment.
void install_rewritten_log(DataDirectory& directory, IdentityFile identity_file) {
  for (const std::uint64_t segment : {identity_file.segment, identity_file.segment + 1}) {
    const std::string name = segment_file(segment);
    if (!directory.contains(name + rewritten_suffix)) {
      continue;
    }
    identity_file.segment = segment;
    identity_file.clean_shutdown = true;  // The new segment has no WAL yet.
    identity_file.rows_digest.reset();
    directory.replace("identity", encode_identity_file(identity_file));
    directory.remove(name + "-wal");
    directory.rename(name + rewritten_suffix, name);
  }
}

// An empty raft.db still marks the directory as a node's.
void discard_previous_segment(DataDirectory& directory, const VerifiedLog& log) {
  const std::string name = segment_file(log.current->row.segment + 1);
  directory.remove(name + "-wal");
  if (!directory.read(name, 1).value_or("").empty()) {
    directory.replace(name, "");
  }
}

void write_identity_file(DataDirectory& directory, VerifiedLog& log, LogUse use) {
  const bool clean_shutdown = use == LogUse::closed;
  IdentityFile file{
      log.identity, log.current->row.segment, log.current->row.writes, clean_shutdown};
  if (clean_shutdown) {
    file.rows_digest = compute_rows_digest(log.current->database);
  }
  directory.replace("identity", encode_identity_file(file));
}

namespace {

std::string identity_file_header() {
  return fmt::format("{}{}; do not edit\n", format_prefix, format_version);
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

std::optional<std::uint64_t> consume_number(std::string_view& input, const std::string& name) {
  const auto number = parse_number<std::uint64_t>(consume_field(input, name));
  return number ? std::optional(*number) : std::nullopt;
}

}  // namespace

std::string encode_identity_file(const IdentityFile& identity_file) {
  const raft::Identity& identity = identity_file.identity;
  ensure((identity.cluster.text + identity.node.text).find('\n') == std::string::npos,
         "cluster and node IDs contain no newline");
  std::string text = identity_file_header();
  text += fmt::format("cluster {}\n", identity.cluster.text);
  text += fmt::format("node {}\n", identity.node.text);
  text += fmt::format("directory {}\n", identity.storage_id.value);
  text += fmt::format("incarnation {}\n", identity.incarnation.value);
  text += fmt::format("segment {}\n", identity_file.segment);
  text += fmt::format("writes {}\n", identity_file.writes);
  text += fmt::format("stopped {}\n", identity_file.clean_shutdown ? 1 : 0);
  if (identity_file.rows_digest) {
    text += fmt::format("rows {}\n", identity_file.rows_digest->value);
  }
  const Digest checksum = digest_of(text);
  return fmt::format("{}sum {}\n", text, checksum.value);
}

std::optional<IdentityFile> decode_identity_file(std::string_view bytes) {
  const std::string_view header = bytes.substr(0, bytes.find('\n') + 1);
  if (header != identity_file_header()) {
    return std::nullopt;
  }
  std::string_view input = bytes.substr(header.size());
  const std::string_view cluster = consume_field(input, "cluster");
  const std::string_view node = consume_field(input, "node");
  const auto storage_id = consume_number(input, "directory");
  const auto incarnation = consume_number(input, "incarnation");
  const auto segment = consume_number(input, "segment");
  const auto writes = consume_number(input, "writes");
  const auto clean_shutdown = consume_number(input, "stopped");
  const bool has_rows_digest = input.starts_with("rows ");
  const auto rows_digest = has_rows_digest ? consume_number(input, "rows") : std::nullopt;
  const Digest checksum = digest_of(bytes.substr(0, bytes.size() - input.size()));
  const auto stored_checksum = consume_number(input, "sum");
  if (!storage_id || !incarnation || !segment || !writes || !clean_shutdown ||
      has_rows_digest != rows_digest.has_value() || stored_checksum != checksum.value ||
      !input.empty()) {
    return std::nullopt;
  }
  return IdentityFile{
      .identity = {.cluster = {std::string(cluster)},
                   .node = {std::string(node)},
                   .storage_id = {*storage_id},
                   .incarnation = {*incarnation}},
      .segment = *segment,
      .writes = *writes,
      .clean_shutdown = *clean_shutdown == 1,
      .rows_digest = rows_digest ? std::optional(Digest{*rows_digest}) : std::nullopt};
}

}  // namespace graftd::store::log
