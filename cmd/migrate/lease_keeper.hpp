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

// Keeps leases alive for as long as it lives, on a thread of its own. Their names are etcd's, as
// JSON has them.
class LeaseKeeper {
 public:
  explicit LeaseKeeper(std::vector<HostPort> endpoints);
  ~LeaseKeeper();
  LeaseKeeper(const LeaseKeeper&) = delete;
  LeaseKeeper& operator=(const LeaseKeeper&) = delete;

  void add(const std::string& lease, Duration ttl);
  // False also when it has ended all the same, as without a leader for too long.
  bool contains(const std::string& lease) const;

 private:
  void run();
  void renew(const std::string& requests);
  // In one body; empty: none is due.
  std::string collect_due_renewals();

  struct Lease {
    Duration ttl{};
    std::chrono::steady_clock::time_point next_renewal;  // renewal
  };

  const std::vector<HostPort> endpoints_;
  mutable std::mutex mutex_;  // of what follows
  std::condition_variable stop_requested_;
  std::map<std::string, Lease> leases_;
  bool is_stopping_ = false;

  std::thread thread_;
};

}  // namespace graftd::migrate
