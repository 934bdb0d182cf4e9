#pragma once

#include "cmd/node/bootstrap_machine.hpp"
#include "cmd/node/options.hpp"
#include "core/configuration.hpp"
#include "store/state/state.hpp"

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

namespace graftd::node {

// Thrown if a node cannot start. Carries the process exit code: 1 if the data directory cannot be
// used, 2 for an invalid configuration, 3 if no member responded, or 4 (exit_rejected) if the
// cluster rejects the node.
struct StartupError : std::runtime_error {
  // `code` is the exit code for the process, and `message` the error for the operator.
  StartupError(int code, const std::string& message)
      : std::runtime_error(message), exit_code(code) {}

  int exit_code;
};

// The result of open_store(): the open databases, their recovered contents, and what the node must
// do to take part in its cluster.
struct OpenedStore {
  store::state::Stores stores;
  replica::RecoveredState recovered;
  // The members of the cluster that a node with a new data directory is about to join; empty
  // otherwise.
  Configuration known_members;
  // The client addresses to send the join request to. If empty, the node announces its addresses
  // over its peer connections.
  std::vector<HostPort> join;
  // True if the node has never been a member, so it must stop unless the cluster adds it.
  bool must_join = false;
  BootstrapRecord bootstrap{};  // Whether this node created the cluster, and its history since.
  // Deletes the marker file which records that a new cluster still waits for a majority of -peers
  // to join. Blocks; thread-safe.
  std::function<void()> remove_quorum_marker{};
  std::uint64_t backup_id = 0;  // See read_backup_id().

  // Returns true if `recovered` has neither a log entry nor a snapshot.
  bool is_empty() const {
    return recovered.entries.empty() && recovered.snapshot.metadata.position.index.value == 0;
  }
};

// Returns the lower bound for the incarnation of a node that starts at `now`. An incarnation is a
// number that identifies one run of a node and increases with each restart. The bound is `now` in
// microseconds since 1970, clamped so that a clock that is centuries off leaves room for later
// runs.
//
// A counter in the data directory would not suffice. The directory may have been lost or restored
// from an older copy, and event and message IDs must not repeat. Two copies of one directory that
// start together, as after a power failure, must also get different incarnations.
Incarnation incarnation_at(std::chrono::system_clock::time_point now);
// Returns the lower bound for the incarnation (the number that identifies one run of a node) of a
// node that starts now: the wall clock in microseconds since 1970. See incarnation_at().
Incarnation next_incarnation();

// The name of the marker file that exists while `graftd restore` fills a data directory. A node
// refuses to start on such a directory, because the data is incomplete.
constexpr const char* restoring_marker = "restoring";
// The name of the marker file that exists from `graftd restore` until a node first runs in the
// directory. Until then the data may give way to another copy of the same backup.
constexpr const char* restored_marker = "restored";

// Returns the ID of the backup that the data in `directory` descends from, or 0 if there is none.
// Throws store::StoreError.
std::uint64_t read_backup_id(const store::DataDirectory& directory);
// Durably stores the result for read_backup_id(). Throws store::StoreError.
void write_backup_id(store::DataDirectory& directory, std::uint64_t id);

// Checks that a node with `options` could start on the contents of `directory`, without modifying
// the directory or contacting other nodes. Throws StartupError or store::StoreError if not, for
// example after an interrupted restore.
void check_store(const Options& options, store::DataDirectory& directory);

// Opens the node's data in `directory`, applying -force-new-cluster if it is set. If the directory
// is empty, bootstraps a new cluster or prepares to join an existing one. Blocks while it queries
// other nodes: for up to the join timeout, or indefinitely while it waits for the bootstrap node of
// -peers. Throws StartupError or store::StoreError if the node cannot start. `directory` must
// outlive the result.
OpenedStore open_store(const Options& options, store::DataDirectory& directory);

// Parses the value of -bump-revision, the number of revisions to skip after a restore or
// -force-new-cluster. Throws cli::UsageError unless it is a number from 1 to 10^13.
std::uint64_t parse_revision_bump(const std::string& text);
// Returns the command that advances the revision after a restore or -force-new-cluster, so that the
// revisions of lost writes are not reused. `amount` is the value of -bump-revision, or 0 to advance
// by the clock.
kv::BumpRevision make_revision_bump(std::uint64_t amount);

}  // namespace graftd::node
