#pragma once

#include <string>
#include <string_view>

// Handles credentials in URLs of the form https://NAME:TOKEN@host:8090. The userinfo extends to the
// last '@', so that no part of a mistyped secret is treated as the address and then logged.

namespace graftd::net {

// Returns `url` without its "NAME:TOKEN@" part, so that it can be connected to and safely logged.
// Everything between the scheme and the last '@' is removed.
std::string strip_userinfo(std::string_view url);

// Returns the token in a URL such as https://NAME:TOKEN@host or https://TOKEN@host, or an empty
// string if there is none. Removes all characters except visible ASCII, so the result is safe in an
// HTTP header.
std::string token_from_url(std::string_view url);

}  // namespace graftd::net
