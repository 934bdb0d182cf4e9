#pragma once

#include <string_view>

namespace graftd {

// Holds the users and the hashes of their secrets (net/auth/auth_state.hpp). No client can name it,
// and no event tells its value.
constexpr std::string_view roster_key = "";

}  // namespace graftd
