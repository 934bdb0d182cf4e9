#pragma once

// Each function adds one command, with its flags and subcommands, to the tree that main() builds
// (cmd/cli/command.hpp). It is defined in the module that implements the command.
namespace graftd {

class CliCommand;

void add_node_command(CliCommand& graftd);
void add_client_command(CliCommand& graftd);
void add_restore_command(CliCommand& graftd);
void add_cert_command(CliCommand& graftd);

// These two return the new command, to which main() adds a subcommand of another module.
CliCommand& add_vizor_command(CliCommand& graftd);
CliCommand& add_chaos_command(CliCommand& graftd);
void add_lessons_command(CliCommand& vizor);
void add_sim_command(CliCommand& chaos);

// Adds completion, man, help, version and the hidden __complete.
void add_help_commands(CliCommand& graftd);

}  // namespace graftd
