#pragma once

#include "core/host_port.hpp"
#include "core/types.hpp"

#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace graftd::migrate {

// Keeps the leases copied from etcd alive in the target graftd cluster. A background thread renews
// each lease every third of its TTL until this object is destroyed. A lease is identified by its
// etcd ID in decimal. Thread-safe.
class LeaseKeeper {
 public:
  // Starts the renewal thread. `endpoints` are the client addresses of the graftd nodes.
  explicit LeaseKeeper(std::vector<HostPort> endpoints);
  // Stops and joins the renewal thread. The leases are not revoked; they expire after their TTL.
  ~LeaseKeeper();
  LeaseKeeper(const LeaseKeeper&) = delete;
  LeaseKeeper& operator=(const LeaseKeeper&) = delete;

  // Starts renewing the lease with the decimal ID `lease`, which must already be granted in the
  // target cluster with the TTL `ttl`.
  void add(const std::string& lease, Duration ttl);
  // Returns true if `lease` is being renewed. Returns false if it was never added, or if a renewal
  // found that it had expired anyway, for example after a long time without a leader.
  bool contains(const std::string& lease) const;

 private:
  void run();
  // Sends the keep-alive `requests`, and drops the leases that have expired.
  void renew(const std::string& requests);
  // Returns the keep-alive requests of all due leases as one HTTP body, or an empty string if none
  // is due, and schedules the next renewal of those leases.
  std::string collect_due_renewals();

  struct Lease {
    Duration ttl{};
    std::chrono::steady_clock::time_point next_renewal;
  };

  const std::vector<HostPort> endpoints_;
  mutable std::mutex mutex_;  // Guards leases_ and is_stopping_.
  std::condition_variable stop_requested_;
  std::map<std::string, Lease> leases_;
  bool is_stopping_ = false;

  std::thread thread_;
};

}  // namespace graftd::migrate
