#pragma once

#include <string_view>

namespace graftd::kv {

// Holds the users and the hashes of their secrets (net/auth/auth_state.hpp). No client can name it,
// and no event tells its value.
constexpr std::string_view auth_state_key = "";

}  // namespace graftd::kv
