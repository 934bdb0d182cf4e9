#pragma once

#include "cmd/client/subcommands.hpp"

#include <string>
#include <vector>

namespace graftd {

// The token that `login` has kept for this -certs and one of these endpoints; empty: none.
std::string kept_login(const ClientOptions& options, const Environment& environment);

// The first line of the standard input; a terminal asks for it, and does not show it.
std::string read_password(ClientRun& run, const std::string& user);

// "read=a/ write=b/ observe", of a role or a user as a node tells them.
std::string rights_text(const boost::json::value& told);

ClientVerb login_verb();
ClientVerb logout_verb();
ClientVerb user_verb();  // this and the next two: users.cpp
ClientVerb role_verb();
ClientVerb token_verb();

}  // namespace graftd
