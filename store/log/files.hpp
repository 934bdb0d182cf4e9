#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/incarnations_file.hpp"
#include "store/log/recovery.hpp"
#include "store/log/tables.hpp"
#include "store/sqlite.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// Creation and startup verification of the log's segments, their WALs and the `identity` file.
// LogStore (log.hpp) is the interface for other modules.

namespace graftd::store::log {

// Returns the name of the file that holds the segment with that number.
inline std::string segment_file(std::uint64_t segment) {
  return segment % 2 == 0 ? "raft.db" : "raft2.db";
}

// The contents of the text file `identity` in the data directory. The file is written after the
// log at every start, change of segment and clean shutdown, and as a WAL grows. Comparing the two
// reveals a segment that is missing, outdated or from another directory, and a missing WAL that was
// still needed.
struct IdentityFile {
  // Only the cluster, node, storage ID and incarnation are stored.
  raft::Identity identity;
  std::uint64_t segment = 0;  // The number of the current segment.
  std::uint64_t writes = 0;   // A lower bound of HardStateRow::writes.
  // True if the node shut down cleanly. Then no WAL is needed.
  bool clean_shutdown = false;
  // The result of compute_rows_digest() at the clean shutdown. Absent while the node runs.
  std::optional<Digest> rows_digest{};
};

// Returns the text of the `identity` file: a header, one "name value" line per field, and a
// checksum. Requires: the cluster and node IDs contain no newline.
std::string encode_identity_file(const IdentityFile& identity_file);
// Parses the text of the `identity` file. Returns nullopt if the text is malformed, has another
// format version or does not match its checksum.
std::optional<IdentityFile> decode_identity_file(std::string_view bytes);

// The file `synced` describes a recent write that was fsynced, because a WAL cannot tell whether
// its last transaction is torn or damaged. The file itself is never waited for, so it may be
// outdated, torn or missing, and then proves nothing. It also holds raft::RecoveredLog::commit.
constexpr const char* synced_file = "synced";
std::string encode_synced_file(StorageId owner, const HardStateRow& row, Index commit);

// An open database of the log. It cannot be moved, because `statements` refers to `database`.
struct Segment {
  explicit Segment(Database opened) : database(std::move(opened)) {}

  Segment(const Segment&) = delete;
  Segment& operator=(const Segment&) = delete;

  // The database's file, once a scrub has opened it. Closing it releases SQLite's lock.
  std::shared_ptr<File> file;
  Database database;
  PreparedStatements statements{database};
  HardStateRow row = read_hard_state(statements.read_hard_state);
  // True if the WAL had data but no complete transaction, because a crash interrupted the first
  // one.
  bool wal_is_torn = false;
  std::map<std::string, std::uint64_t> inodes;  // The inode of each open file, by name.
};

// A log that has passed the startup checks, together with its contents.
struct VerifiedLog {
  std::unique_ptr<Segment> current;
  std::unique_ptr<Segment> previous;  // May be null if all its entries are compacted.
  Index first_in_current;  // The entries before this one are in `previous`, or are compacted.
  raft::Identity identity;
  raft::RecoveredLog recovered;
  IncarnationsFile incarnations;
  std::string loss;  // Describes the fsynced writes that this start has found missing, if any.
  bool is_first_start = false;    // True if the `identity` file does not exist yet.
  bool needs_checkpoint = false;  // The start had no room for it.
};

// Opens the file of the segment with that number, and verifies its format and its hard state.
// Changes no file. Throws StoreError.
std::unique_ptr<Segment> open_segment(const DataDirectory& directory, std::uint64_t number);

// The steps of open_and_verify_log(). They change no file, and throw DamagedFileError or another
// StoreError. read_log() leaves the entries before a defect in `log`.
std::optional<IdentityFile> read_identity_file(const DataDirectory& directory);
void read_log(const DataDirectory& directory,
              const IdentityFile& identity_file,
              VerifiedLog& log,
              std::uint64_t memory_left);
void check_against_identity_file(const DataDirectory& directory,
                                 VerifiedLog& log,
                                 const IdentityFile& identity_file);

// A segment that has the whole log, written again from memory, waits under a name with this suffix.
constexpr const char* rewritten_suffix = ".rewritten";
// Makes such a segment the current one, if there is one. The file that it replaces must be closed.
// After a crash, call it again. Throws StoreError.
void install_rewritten_log(DataDirectory& directory, IdentityFile identity_file);

// Returns the ID of the node that owns `directory`, according to its `identity` file. Throws
// StoreError if that file is missing or corrupt.
NodeId read_node_id(const DataDirectory& directory);

// Reads the whole log, and verifies it together with the WALs, the `identity` file
// (the directory's owner) and the `incarnations` file (the recent process starts). Changes no file.
// Throws StoreError at the first problem, or if the directory does not belong to `expected_node`.
// Throws StoreTooLargeError if the entries exceed `memory_max` bytes.
std::unique_ptr<VerifiedLog> open_and_verify_log(DataDirectory& directory,
                                                 const NodeId& expected_node,
                                                 std::uint64_t memory_max = UINT64_MAX);

// Records a new start of the node by setting its incarnation (start counter) to
// max(stored value, `min_previous`) + 1. Updates `log`, then the current segment, the
// `incarnations` file and the `identity` file, in that order. Throws StoreError if a write fails.
//
// The incarnation is 0 until the first call, which distinguishes a directory that has never been
// started from one that has lost files.
void begin_incarnation(DataDirectory& directory, VerifiedLog& log, Incarnation min_previous);

// Returns true if the file system has room for a checkpoint of `segment`. One that fails halfway
// would keep all the space that was left.
bool can_checkpoint(const DataDirectory& directory, Segment& segment);

// Frees the disk space of the segment before the current one, which must be closed and have no
// entries after the base. Leaves an empty file. Throws StoreError.
void discard_previous_segment(DataDirectory& directory, const VerifiedLog& log);

// What the `identity` file says about the log. `closed` marks a clean shutdown.
enum class LogUse : std::uint8_t { open, closed };

// Atomically replaces the `identity` file with one that describes `log`. With LogUse::closed, the
// current segment must have been checkpointed. Durable on return. Throws StoreError.
void write_identity_file(DataDirectory& directory, VerifiedLog& log, LogUse use);

// Rereads the `identity` and `incarnations` files. Writes a damaged one again, and returns its
// name. Returns null if both are intact. Throws StoreError.
const char* repair_small_file(DataDirectory& directory, VerifiedLog& log);

}  // namespace graftd::store::log
