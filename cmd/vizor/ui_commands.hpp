#pragma once

#include "viz/server/ui_commands.hpp"

namespace graftd::vizor {

// Carries out a line of `graftd chaos` or `graftd client` as the command line does, but for the
// environment, which is not read: the line says all.
viz::server::CommandResult run_ui_command(const viz::server::CommandLine& line);

}  // namespace graftd::vizor
