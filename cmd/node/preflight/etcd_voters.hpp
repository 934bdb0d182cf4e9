#pragma once

#include "cmd/node/preflight/preflight.hpp"
#include "core/formation/report.hpp"

namespace graftd::node {

// Checks that the voters in `log` answer on their peer ports, and that those which run etcd have
// the same data. Blocks for seconds. Throws std::runtime_error if a certificate cannot be loaded.
Findings check_etcd_voters(Options options, const formation::EtcdLog& log);

}  // namespace graftd::node
