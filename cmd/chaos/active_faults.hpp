#pragma once

#include "cmd/chaos/cluster.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/options.hpp"

// `chaos status` and `chaos clear`, which cover faults of all three kinds. -on narrows them to one
// node, to all nodes ("cluster") or to this machine's kernel ("local"). A node that cannot be asked
// is an error if -on names it, and is otherwise listed in the output.

namespace graftd::chaos {

// Prints the active faults as a table or as JSON. Throws Error or cli::UsageError.
void show_status(Host& host, Cluster& cluster, const Options& options, const Output& output);

// Removes the faults whose IDs are the operands. Without IDs, removes all faults and resumes paused
// nodes. Returns undo_failed if a fault remains, and otherwise ok. Throws Error if an ID is
// unknown or a node that may have faults cannot be asked, and cli::UsageError if the flags do not
// fit together.
ExitCode clear_faults(Host& host, Cluster& cluster, const Options& options, const Output& output);

}  // namespace graftd::chaos
