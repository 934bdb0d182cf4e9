#pragma once

#include "cmd/cli/cluster_client.hpp"
#include "core/host_port.hpp"

#include <boost/json/object.hpp>

#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

// Live migration from etcd to graftd, the implementation of `graftd client migrate`.
//
// The migration first copies all keys, page by page, and deletes the keys that exist only in
// graftd. During a long copy it regularly applies etcd's changes and continues at the newer
// revision. It then watches etcd from the next revision and applies each change to graftd. If etcd
// compacts a revision that is still needed, the copy starts over. The migration has no end of its
// own: the operator stops the writers, waits until the last revision is reported, and interrupts
// the command.
//
// Both sides are accessed through etcd's JSON gateway (/v3), which graftd also serves, so keys and
// values stay in base64 throughout.
//
//   migration.hpp     the copy and watch loop
//   etcd_source.hpp   reads keys, leases and changes from etcd
//   target.hpp        batches the writes to graftd into transactions
//   lease_keeper.hpp  renews the copied leases in graftd
//
// The changes of one etcd revision are applied in one transaction if they fit into one. Leases keep
// their IDs and TTLs and are renewed for as long as the migration runs; when a lease expires in
// etcd, the deletions of its keys arrive through the watch. No other client may write to the target
// during the migration, because retried writes are not deduplicated.
//
// Revisions, versions, history, users and roles are not copied. Keys and values that exceed
// graftd's size limits are skipped with a warning. TLS and authentication are not supported on the
// etcd side.

namespace graftd::migrate {

// The settings of a migration from etcd to graftd; see run_migration().
struct Options {
  std::vector<HostPort> source_endpoints;  // Client addresses of the etcd members.
  std::vector<HostPort> target_endpoints;  // Client addresses of the graftd nodes.
  Duration timeout;                        // Limit for one request to etcd, including retries.
  bool overwrite = false;                  // Replace the contents of a non-empty target.
};

// The functions through which run_migration() reports progress and warnings. Both must be set, and
// both run on the calling thread.
struct Callbacks {
  // Called after each full copy and whenever the target has caught up with a new etcd revision.
  // Receives the same report as a JSON object and as a human-readable message.
  std::function<void(const boost::json::object&, const std::string& message)> on_progress;
  // Called when a key is skipped because of its size, when the copy has to start over, or when
  // etcd cannot be watched.
  std::function<void(const std::string& message)> on_warning;
};

// Thrown by run_migration() if the target has keys and Options::overwrite is false.
class TargetNotEmpty : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Copies all keys of a running etcd into the graftd cluster that `cluster` connects to, then
// mirrors etcd's changes indefinitely. Never returns. Throws TargetNotEmpty, or std::runtime_error
// if a read from etcd or a request to graftd fails. A failed watch is retried indefinitely.
[[noreturn]] void run_migration(const Options& options,
                                cli::ClusterClient& cluster,
                                const Callbacks& callbacks);

}  // namespace graftd::migrate
