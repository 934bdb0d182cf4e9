#pragma once

#include "viz/server/ui_commands.hpp"

namespace graftd::vizor {

// Runs a `graftd chaos` or `graftd client` command for the web UI inside this process, and blocks
// until it finishes. `line` holds the words after "graftd" and must not be empty. Environment
// variables are ignored. Returns the exit code and the combined output; an exception becomes exit
// code 2 with its message in the output.
viz::server::CommandResult run_ui_command(const viz::server::CommandLine& line);

}  // namespace graftd::vizor
