#pragma once

#include "cmd/cli/cluster_client.hpp"
#include "core/host_port.hpp"

#include <boost/json/object.hpp>

#include <functional>
#include <string>
#include <vector>

namespace graftd {

struct MigrationOptions {
  std::vector<HostPort> from;  // members of an etcd
  std::vector<HostPort> to;    // nodes
  Duration timeout;            // of one question to either side
  bool overwrite = false;      // what the store has already
};

struct MigrationWorld {
  // How far it is: for programs, and as a sentence.
  std::function<void(const boost::json::object&, const std::string& sentence)> tell;
  std::function<void(const std::string& sentence)> warn;
};

// Makes the store the same as that of a running etcd, and keeps it so. Ends by an exception alone:
// std::runtime_error when one of them cannot be asked any more, or the store is not empty.
[[noreturn]] void migrate_keys(const MigrationOptions& options,
                               Caller& caller,
                               const MigrationWorld& world);

}  // namespace graftd
