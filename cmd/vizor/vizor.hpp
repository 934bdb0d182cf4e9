#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/logging/log_line.hpp"
#include "viz/server/server.hpp"

#include <string>
#include <vector>

namespace graftd::vizor {

struct ServeConfig {
  viz::server::Options server;
  // Files of recorded events to show instead of live ones.
  std::vector<std::string> replay_files;
  // A recorded run that is laid beside it; empty for none.
  std::string compare_file;
  cli::CredentialFlags credentials{};
  bool insecure = false;  // with certificates: it takes plain connections too
  logging::Format log_format = logging::Format::text;
};

// Adds `vizor` and its subcommands to the command tree. `serve` and `replay` run `handler`.
cli::Command& declare_vizor(cli::Command& graftd, cli::OptionsHandler<ServeConfig> handler);

}  // namespace graftd::vizor
