#pragma once

#include <string>
#include <string_view>

// https://NAME:TOKEN@host:8090. The login reaches to the last '@', so that no part of a mistyped
// one is taken for the address, and told.

namespace graftd::net {

// What is called, and may be told.
std::string strip_userinfo(std::string_view url);

// Fit for a header; empty when there is none. The name may be left out.
std::string token_from_url(std::string_view url);

}  // namespace graftd::net
