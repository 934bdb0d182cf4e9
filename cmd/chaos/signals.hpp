#pragma once

#include "cmd/chaos/node_links.hpp"
#include "cmd/chaos/options.hpp"

namespace graftd::chaos {

// kill, pause and resume: a signal to the process of a node on this machine, which is the one that
// listens where the node takes requests. No other program is ever signalled. Throws ChaosError, and
// BadUsage without a node.
ExitCode signal_node(Host& host,
                     const Options& options,
                     const std::optional<NodeTarget>& target,
                     const Output& output);

}  // namespace graftd::chaos
