#pragma once

#include "cmd/cli/credentials.hpp"
#include "viz/server/server.hpp"

namespace graftd::vizor {

// Has the ports of a vizor speak TLS, and its calls to nodes show what was named. Throws as
// Certificates does.
void apply_credentials(const cli::CredentialFlags& flags,
                       bool allows_plaintext,
                       viz::server::Options& options);

}  // namespace graftd::vizor
