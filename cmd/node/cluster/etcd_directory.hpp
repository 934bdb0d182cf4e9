#pragma once

#include "cmd/node/cluster/startup_error.hpp"
#include "cmd/node/options/options.hpp"
#include "core/formation/report.hpp"
#include "store/data_directory.hpp"

#include <optional>
#include <string>
#include <vector>

// Reads the data directory of an etcd member, for a conversion and for the preflight check. Nothing
// here changes a file.

namespace graftd::node {

// Throws StartupError if `data_directory` is the fence, or the `member` of a data directory, in
// which a node would start empty.
void reject_part_of_directory(const std::string& data_directory);

// Returns the path of etcd's database if etcd's files have the node's data, or would have it with
// an empty store, and otherwise an empty string. `record` is the stored one. Throws StartupError if
// the node must not start on what the directory contains, for example the data of both programs.
std::string find_etcd_database(const Options& options, const formation::Record& record);

// Returns why data of the given size does not fit in this node's memory or on its disk, and what to
// do.
std::vector<std::string> find_size_problems(const Options& options, kv::Cost size);

// Thrown when etcd's database is malformed. That of a running etcd may only seem so, because etcd
// reuses pages while they are read.
class MalformedDatabaseError : public StartupError {
 public:
  explicit MalformedDatabaseError(const std::string& message) : StartupError(1, message) {}
};

// The files of an etcd member. Holds etcd's lock on its database, unless etcd does.
class EtcdDirectory {
 public:
  // Opens `database`, the result of find_etcd_database(). `options` must outlive this object.
  // Throws StartupError.
  EtcdDirectory(const Options& options, std::string database);

  // Returns true if another process has the database open.
  bool is_in_use() const { return is_in_use_; }

  // What read() finds. Each text says what to do.
  struct Contents {
    formation::EtcdLog log{};
    std::string description{};
    std::string cluster_version{};        // See store::etcd::Summary.
    std::vector<std::string> refusals{};  // Why this member cannot take part in a conversion.
    std::vector<std::string> warnings{};
    // Why this member's data cannot be converted exactly, which matters only if its log is the most
    // advanced.
    std::optional<std::string> obstacle{};
    kv::StateMachine store{};
    kv::Alarms alarms{};
  };

  // Reads all files. Unless there is a refusal or is_in_use(), also loads the data and replays the
  // log to its last entry. The data of a directory that was just restored gets a revision jump,
  // for which a bump by etcd's tool is the minimum. Throws StartupError or store::StoreError.
  Contents read() const;
  // Like read(), but throws StartupError if there is a refusal or is_in_use().
  Contents read_for_conversion() const;

 private:
  const Options& options_;
  const std::string database_;
  store::FileDescriptor lock_;
  bool is_in_use_ = false;
};

}  // namespace graftd::node
