#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"
#include "store/file_descriptor.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// The on-disk record of a fault that is injected with tc or nftables. It is written
// before the fault is injected and removed after the fault is undone, so that another process can
// undo the fault if this one dies.
struct FaultRecord {
  Fault fault;
  std::uint64_t network_namespace = 0;     // Inode number of the fault's network namespace.
  std::int64_t started_ms = 0;             // Unix milliseconds.
  std::optional<std::int64_t> expires_ms;  // Unix milliseconds; nullopt if there is no time limit.
  // The process that must undo the fault. If that process has died, the record is stale and the
  // next cleanup undoes the fault. A fault without an owner or time limit stays until `chaos
  // clear`.
  std::optional<Process> owner;
  // The shell commands that injected the fault. For display only.
  std::vector<std::string> commands;
  // The shell commands that undo the fault. For display only: the actual undo is planned from the
  // kernel's state at that time.
  std::vector<std::string> undo_commands;
  std::string vizor_url;  // Receives the begin and end events; empty for none.
  bool operator==(const FaultRecord&) const = default;
};

// Serializes `record` as one line of JSON with a trailing newline: the content of a record file.
std::string to_json(const FaultRecord& record);
// Parses the JSON content of a record file. Returns nullopt if it is malformed or if the fault ID
// is invalid.
std::optional<FaultRecord> parse_record(const std::string& text);

// Returns true if `id` is a valid fault ID: 1 to 32 ASCII letters, digits, '-' or '_'. The
// restriction makes an ID safe to use as a file name and in an nftables comment.
bool is_valid_id(const std::string& id);

// An exclusive lock (flock) on the fault record directory, released on destruction. It is held
// while faults are injected or undone, so that concurrent `graftd chaos` processes take turns.
using RecordLock = store::FileDescriptor;

// A directory with one JSON file per recorded fault. Hold lock() while changing it. lock(), write()
// and remove() throw Error on an I/O error.
class RecordStore {
 public:
  // The result of load(): the valid records and the files that could not be parsed.
  struct Contents {
    std::vector<FaultRecord> records;     // Oldest first.
    std::vector<std::string> unreadable;  // Paths of invalid files, which are never deleted.
  };

  // Creates a store for the fault records in `directory`, which need not exist yet. A relative path
  // is made absolute now, so a later change of the working directory has no effect.
  explicit RecordStore(const std::filesystem::path& directory)
      : directory_(std::filesystem::absolute(directory)) {}

  // Blocks until this process has exclusive access to the records. Creates the directory if needed.
  RecordLock lock() const;
  // Reads all records, including those of other network namespaces. The result is empty if the
  // directory is missing or cannot be listed.
  Contents load() const;
  // Returns true if the directory exists, but the caller may not read it.
  bool is_forbidden() const;
  // Atomically creates or replaces the record with the same fault ID. The file and the directory
  // are fsynced before this returns.
  void write(const FaultRecord& record) const;
  // Deletes the record of the fault `id`. Does nothing if there is none.
  void remove(const std::string& id) const;

  // Returns the path of the record file of the fault `id`, whether or not it exists.
  std::filesystem::path path_of(const std::string& id) const { return directory_ / (id + ".json"); }

 private:
  void ensure_directory() const;

  std::filesystem::path directory_;
};

}  // namespace graftd::chaos
