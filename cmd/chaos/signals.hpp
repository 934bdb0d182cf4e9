#pragma once

#include "cmd/chaos/node_links.hpp"
#include "cmd/chaos/options.hpp"

namespace graftd::chaos {

// Implements `chaos kill`, `pause` and `resume`: sends SIGKILL, SIGSTOP or SIGCONT to the local
// process that listens on the HTTP address of `target`, but only if that process is a graftd node.
// `pause -for` blocks for the duration and then resumes the node. Returns ok, or interrupted if a
// signal ended the pause early. Throws cli::UsageError if `target` is nullopt, and Error if the
// node cannot be found or signaled.
ExitCode signal_node(Host& host,
                     const Options& options,
                     const std::optional<NodeTarget>& target,
                     const Output& output);

}  // namespace graftd::chaos
