#pragma once

#include "cmd/cli/credentials.hpp"
#include "viz/server/server.hpp"

namespace graftd::vizor {

// Applies vizor's credential flags. With -certs, loads the certificates and enables TLS in
// `options`; `allows_plaintext` also accepts connections without TLS. Also sets the process-wide
// certificates and token that vizor presents to nodes. Throws std::runtime_error if the
// certificates cannot be loaded, and cli::UsageError for an invalid token.
void apply_credentials(const cli::CredentialFlags& flags,
                       bool allows_plaintext,
                       viz::server::Options& options);

}  // namespace graftd::vizor
