#pragma once

namespace graftd::cli {
class Command;
}

namespace graftd::vizor {

// Adds `vizor check`, which checks a cluster's recorded events against Raft's invariants and exits
// with 1 if one is violated.
void add_check_command(cli::Command& vizor);

}  // namespace graftd::vizor
