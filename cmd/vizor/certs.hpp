#pragma once

#include "cmd/cli/credentials.hpp"
#include "viz/server/server.hpp"

#include <CLI/App.hpp>

namespace graftd {

void declare_credentials(CLI::App& app, CredentialWords& words);

// Has the ports of a vizor speak TLS, and its calls to nodes show what was named. Throws as
// Certificates does.
void take_credentials(const CredentialWords& words,
                      bool tolerates_plain,
                      viz::VizorOptions& options);

}  // namespace graftd
