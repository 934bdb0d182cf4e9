#pragma once

#include "viz/server/ui_commands.hpp"

namespace graftd::vizor {

// Runs a `graftd chaos` command for the web UI inside this process, and blocks until it finishes.
// `line` holds the words after "graftd" and must not be empty. The command acts on the cluster at
// `endpoints`, reports process faults to `vizor_url` unless that is empty, and ignores the
// environment. Returns the exit code and the combined output; an exception becomes exit code 2 with
// its message in the output.
viz::server::CommandResult run_ui_command(const viz::server::CommandLine& line,
                                          const std::vector<HostPort>& endpoints,
                                          const std::string& vizor_url);

}  // namespace graftd::vizor
