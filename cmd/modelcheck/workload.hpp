// The workload of `graftd client check etcd`. It records a history on a running store and passes it
// to the checker (checker.hpp). Each client is a thread with one blocking gRPC connection:
//
// * KV clients send random requests (requests.hpp) for a dozen keys.
// * A lease client grants, renews and revokes leases, and lets some expire.
// * Watch clients keep several watches on one stream, and resume them on another endpoint after a
//   failure or a random time. Each has one watch on the whole prefix, from which the checker learns
//   about writes with an unknown outcome.
// * A compaction client, if enabled, compacts at revisions that those watches have delivered, so
//   that the history has no gap.
#pragma once

#include "cmd/modelcheck/report.hpp"
#include "core/host_port.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace graftd::tls {
class Certificates;
}

namespace graftd::modelcheck {}

namespace graftd::modelcheck {

struct WorkloadOptions {
  std::vector<HostPort> endpoints;                  // at least one
  std::shared_ptr<tls::Certificates> certificates;  // null: no TLS
  std::string token;                                // empty: none
  Duration duration{};
  Duration timeout{};    // for each of the first write, the last write and the cleanup
  bool compact = false;  // compaction affects all keys of the store
  std::uint64_t seed = 0;
};

// Runs the workload under a new key prefix, deletes its keys, and checks the history. Polls
// `is_interrupted` on the calling thread, and ends the workload early if it returns true.
Report run_model_check(const WorkloadOptions& options, const std::function<bool()>& is_interrupted);

}  // namespace graftd::modelcheck
