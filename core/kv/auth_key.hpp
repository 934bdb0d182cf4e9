#pragma once

#include <string_view>

namespace graftd::kv {

// The reserved key whose value holds the users, the roles and the hashes of their secrets
// (net/auth/auth_state.hpp). It is the empty key, which clients cannot address. Events never
// include its value.
constexpr std::string_view auth_state_key = "";

}  // namespace graftd::kv
