#pragma once

// The entry points of the commands. Each function adds one command, with its flags and subcommands,
// to the tree that main() builds (cmd/cli/command.hpp), and is defined in that command's module.

namespace graftd::cli {
class Command;
}

namespace graftd::node {
void add_node_command(cli::Command& graftd);
}

namespace graftd::client {
void add_client_command(cli::Command& graftd);
}

namespace graftd::restore {
void add_restore_command(cli::Command& graftd);
}

namespace graftd::cert {
void add_cert_command(cli::Command& graftd);
}

namespace graftd::vizor {
// Returns the new command, to which main() adds `lessons`.
cli::Command& add_vizor_command(cli::Command& graftd);
}  // namespace graftd::vizor

namespace graftd::lessons {
void add_lessons_command(cli::Command& vizor);
}

namespace graftd::chaos {
// Returns the new command, to which main() adds `sim`.
cli::Command& add_chaos_command(cli::Command& graftd);
void add_sim_command(cli::Command& chaos);
}  // namespace graftd::chaos

namespace graftd::help {
// Adds completion, man, help, version and the hidden __complete.
void add_help_commands(cli::Command& graftd);
}  // namespace graftd::help
