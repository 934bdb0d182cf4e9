#pragma once

#include "cmd/cli/cluster_client.hpp"
#include "core/host_port.hpp"

#include <boost/json/object.hpp>

#include <functional>
#include <string>
#include <vector>

namespace graftd::migrate {

struct Options {
  std::vector<HostPort> source_endpoints;  // members of an etcd
  std::vector<HostPort> target_endpoints;  // nodes
  Duration timeout;                        // of one question to either side
  bool overwrite = false;                  // what the store has already
};

struct Callbacks {
  // How far it is: for programs, and as a sentence.
  std::function<void(const boost::json::object&, const std::string& message)> on_progress;
  std::function<void(const std::string& message)> on_warning;
};

// Makes the store the same as that of a running etcd, and keeps it so. Ends by an exception alone:
// std::runtime_error when one of them cannot be asked any more, or the store is not empty.
[[noreturn]] void run_migration(const Options& options,
                                cli::ClusterClient& cluster,
                                const Callbacks& callbacks);

}  // namespace graftd::migrate
