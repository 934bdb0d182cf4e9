#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/logging/log_line.hpp"
#include "viz/server/server.hpp"

#include <string>
#include <vector>

namespace graftd {

struct VizorCommand {
  viz::VizorOptions options;
  // Files of recorded events to show instead of live ones.
  std::vector<std::string> replay;
  // A recorded run that is laid beside it; empty for none.
  std::string compare;
  CredentialWords credentials{};
  bool insecure = false;  // with certificates: it takes plain connections too
  LogFormat log_format = LogFormat::text;
};

// Adds `vizor` and its subcommands to the command tree. `serve` and `replay` run `handler`.
CliCommand& declare_vizor(CliCommand& graftd, OptionsHandler<VizorCommand> handler);

}  // namespace graftd
