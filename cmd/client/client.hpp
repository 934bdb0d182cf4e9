#pragma once

#include "cmd/cli/command_spec.hpp"

#include <string>
#include <vector>

namespace graftd::client {

// Runs `graftd client ARGUMENTS...` in this process and returns the exit code. Throws BadUsage.
int run_client(std::vector<std::string> arguments,
               const cli::Environment& environment,
               const cli::Streams& streams);

}  // namespace graftd::client
