#pragma once

#include "core/kv/request.hpp"
#include "net/auth/auth_state.hpp"

#include <cstddef>
#include <optional>
#include <string>

// What administrators do to a roster. Each returns why it cannot be, or nothing; a roster for which
// something was refused is thrown away.

namespace graftd::auth {

// Of one user; with the next one the oldest ends.
constexpr std::size_t login_tokens_max = 64;

// They make the user or role where there is none.
std::optional<kv::Error> set_user(AuthState& state,
                                  const std::string& name,
                                  const RoleNames& roles);
std::optional<kv::Error> set_role(AuthState& state,
                                  const std::string& name,
                                  const Permissions& permissions);

// Ends the logins that were made with the one before.
std::optional<kv::Error> set_password(AuthState& state, const std::string& user, std::string hash);

// With their tokens; and from all who have it.
std::optional<kv::Error> remove_user(AuthState& state, const std::string& name);
std::optional<kv::Error> remove_role(AuthState& state, const std::string& name);

std::optional<kv::Error> add_token(AuthState& state,
                                   const std::string& id,
                                   const AccessToken& token);
std::optional<kv::Error> revoke_token(AuthState& state, const std::string& id);

// Whether `after` would lock out the administrators; `by` has made it of `before`.
std::optional<kv::Error> check_lockout(const AuthState& before,
                                       const AuthState& after,
                                       const std::string& acting_user);

// What differs, for the audit: "made user ann with app; removed token 3f2a of bob".
std::string describe_changes(const AuthState& before, const AuthState& after);

}  // namespace graftd::auth
