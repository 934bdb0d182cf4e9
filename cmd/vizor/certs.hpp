#pragma once

#include "cmd/cli/credentials.hpp"
#include "viz/server/server.hpp"

namespace graftd {

// Has the ports of a vizor speak TLS, and its calls to nodes show what was named. Throws as
// Certificates does.
void take_credentials(const CredentialWords& words,
                      bool tolerates_plain,
                      viz::VizorOptions& options);

}  // namespace graftd
