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

// A node that cannot start, or cannot go on, with the exit code that tells why: 1 refused or
// broken, 3 nobody could be reached.
struct StartupError : std::runtime_error {
  StartupError(int code, const std::string& message)
      : std::runtime_error(message), exit_code(code) {}

  int exit_code;
};

struct OpenedStore {
  store::state::Stores stores;
  replica::RecoveredState recovered;
  // Whom a server that has no log yet will hear from; empty otherwise.
  Configuration known_members;
  // Through whom to tell the cluster of this server; empty: over the links to its members.
  std::vector<HostPort> join;
  // It was never part of the cluster: to go on, it has to be taken in.
  bool must_join = false;
  BootstrapRecord bootstrap{};
  // Deletes the marker file that makes the node await a quorum. Blocks; thread-safe.
  std::function<void()> remove_quorum_marker{};
};

// What a start is called, at the earliest. A server may have been a member before, and the
// directory that counted its starts is gone, or was put back to an older copy. Each start is later
// than those, so that no name of an event or a message comes back. And two copies that start
// together, as machines do after a common failure, have to differ, or nobody could tell them apart:
// microseconds since 1970, which JavaScript still counts. A clock that is centuries off leaves room
// for later starts.
Incarnation incarnation_at(std::chrono::system_clock::time_point now);
Incarnation next_incarnation();

// In a directory while `graftd restore` fills it: what there is of the backup is no store yet.
constexpr const char* restoring_marker = "restoring";

// Throws what open_store() would refuse the directory for before it asks anybody, and changes
// nothing in it.
void check_store(const Options& options, store::DataDirectory& directory);

// Opens what the directory holds, or founds a cluster in it, or prepares it to join one. Asks the
// cluster which one it is, so it may block for the join timeout.
OpenedStore open_store(const Options& options, store::DataDirectory& directory);

// Parses the value of -bump-revision. Throws BadUsage.
std::uint64_t parse_revision_bump(const std::string& text);
// Returns the jump for a restore or a forced cluster at the current time. `by` is 0 or the flag's
// value.
kv::BumpRevision make_revision_bump(std::uint64_t amount);

}  // namespace graftd::node
