#pragma once

#include "cmd/cli/cluster/credentials.hpp"
#include "viz/server/server.hpp"

namespace graftd::vizor {

// If -certs is the directory of a client, which cannot serve TLS, replaces it with the flags that
// only reach the nodes: its CA, and its certificate if it has one. That drops the login which
// -certs otherwise implies, so this throws cli::UsageError if the user may rely on it: with
// -insecure or a token file there.
// Throws std::runtime_error if the certificate cannot be loaded.
void resolve_client_certs(cli::CredentialFlags& flags, bool is_insecure);

// Applies vizor's credential flags. With -certs, loads the certificates and enables TLS in
// `options`; `allows_plaintext` also accepts connections without TLS. Also sets the process-wide
// certificates and token that vizor presents to nodes. Throws std::runtime_error if the
// certificates cannot be loaded, and cli::UsageError for an invalid token.
void apply_credentials(const cli::CredentialFlags& flags,
                       bool allows_plaintext,
                       viz::server::Options& options);

}  // namespace graftd::vizor
