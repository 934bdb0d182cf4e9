#pragma once

#include "cmd/client/subcommands.hpp"

#include <expected>
#include <string>
#include <vector>

// Login tokens, passwords, and the subcommands for authentication and user management.

namespace graftd::client {

// Returns the token that `graftd client login` saved for the -certs directory and one of the
// endpoints in `options`, or an empty string if there is none. XDG_STATE_HOME or HOME in
// `environment` locates the token files.
std::string load_login_token(const Options& options, const cli::Environment& environment);

// Logs in with --user if it is set, and makes the process use the resulting token. A failure is
// reported, and its error is the exit code.
std::expected<void, int> authenticate_with_flags(Context& context);

// Formats the permissions of `object`, a role or user as the HTTP API returns it. For example,
// "read=a/ write=b/ observe" lists a readable key prefix, a writable key prefix and the named
// permission "observe". Returns "-" if there are none.
std::string format_permissions(const boost::json::value& object);

// Returns the definition of `graftd client login`, which exchanges a password for a token and saves
// the token, or shows the current user.
Subcommand login_subcommand();
// Returns the definition of `graftd client logout`, which revokes and deletes the saved token.
Subcommand logout_subcommand();
// Returns the definition of `graftd client user`, which manages users. Defined in users.cpp.
Subcommand user_subcommand();
// Returns the definition of `graftd client role`, which manages roles. Defined in users.cpp.
Subcommand role_subcommand();
// Returns the definition of `graftd client token`, which manages tokens. Defined in users.cpp.
Subcommand token_subcommand();

}  // namespace graftd::client
