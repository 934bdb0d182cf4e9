#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// A fault on this machine, as it is kept on disk from before it is applied until it is undone.
struct FaultRecord {
  Fault fault;
  std::uint64_t network_namespace = 0;
  std::int64_t started_ms = 0;
  std::optional<std::int64_t> expires_ms;
  // Who undoes it. A record whose owner died is an orphan; one without stays until `clear`.
  std::optional<Process> owner;
  std::vector<std::string> commands;  // for people
  std::vector<std::string> undo_commands;
  std::string vizor_url;
  bool operator==(const FaultRecord&) const = default;
};

std::string to_json(const FaultRecord& record);
// Nothing when it is no record.
std::optional<FaultRecord> parse_record(const std::string& text);

// Letters, digits, '-' and '_', at most 32: it becomes a file name and a comment of nft.
bool is_valid_id(const std::string& id);

// Held while faults change; a second `graftd chaos` waits for it.
class RecordLock {
 public:
  explicit RecordLock(const std::filesystem::path& directory);
  ~RecordLock();
  RecordLock(const RecordLock&) = delete;
  RecordLock& operator=(const RecordLock&) = delete;

 private:
  int fd_ = -1;
};

// One file per fault. Throws ChaosError with a sentence when the folder does not let it.
class RecordStore {
 public:
  struct Contents {
    std::vector<FaultRecord> records;     // oldest first
    std::vector<std::string> unreadable;  // paths, left alone
  };

  // Absolute from now on: a watcher leaves the directory in which it was started.
  explicit RecordStore(const std::filesystem::path& directory)
      : directory_(std::filesystem::absolute(directory)) {}

  // Makes the folder when it is missing.
  RecordLock lock() const;
  Contents load() const;
  // On disk when it returns: file and folder are synced.
  void write(const FaultRecord& record) const;
  void remove(const std::string& id) const;

  std::filesystem::path path_of(const std::string& id) const { return directory_ / (id + ".json"); }

 private:
  void ensure_directory() const;

  std::filesystem::path directory_;
};

}  // namespace graftd::chaos
