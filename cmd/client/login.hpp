#pragma once

#include "cmd/client/subcommands.hpp"

#include <string>
#include <vector>

namespace graftd::client {

// The token that `login` has kept for this -certs and one of these endpoints; empty: none.
std::string load_login_token(const Options& options, const cli::Environment& environment);

// The first line of the standard input; a terminal asks for it, and does not show it.
std::string read_password(Context& context, const std::string& user);

// "read=a/ write=b/ observe", of a role or a user as a node tells them.
std::string format_permissions(const boost::json::value& object);

Subcommand login_subcommand();
Subcommand logout_subcommand();
Subcommand user_subcommand();  // this and the next two: users.cpp
Subcommand role_subcommand();
Subcommand token_subcommand();

}  // namespace graftd::client
