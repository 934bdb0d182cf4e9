#pragma once

#include "core/auth/auth_state.hpp"
#include "core/kv/request.hpp"
#include "net/auth/callbacks.hpp"

#include <cstddef>
#include <string>

// Administrative changes to a copy of the auth state. update_auth_state() (auth_operations.hpp)
// replicates the result. An edit that returns an error may have modified its argument, so the
// caller must discard that copy.

namespace graftd::auth {

// Maximum number of login tokens per user, including expired ones. A further one revokes the token
// that expires first. log_in() shares tokens long before this many are valid.
constexpr std::size_t login_tokens_max = 128;

// Replaces the roles of user `name`, creating the user if necessary. Fails with `not_found` if a
// role does not exist, or `bad_request` if the name is invalid. Discard `state` after an error.
AuthOutcome try_set_user(AuthState& state, const std::string& name, const RoleNames& roles);
// Creates role `name` or replaces its permissions. Fails with `conflict` for a built-in role, or
// `bad_request` if the name is invalid. Discard `state` after an error.
AuthOutcome try_set_role(AuthState& state, const std::string& name, const Permissions& permissions);

// Sets the password hash of `user` and revokes the tokens of that user's earlier logins. Fails with
// `not_found` if the user does not exist.
AuthOutcome try_set_password(AuthState& state, const std::string& user, std::string hash);

// Removes user `name` and all tokens of that user. Fails with `not_found` if there is no such user.
AuthOutcome try_remove_user(AuthState& state, const std::string& name);
// Removes role `name` from the state and from all users. Fails with `conflict` for a built-in role,
// or with `not_found`.
AuthOutcome try_remove_role(AuthState& state, const std::string& name);

// Stores `token` under `id`. A login token evicts the user's least recently used one if the user
// already has login_tokens_max of them. Fails with `not_found` if the user does not exist.
AuthOutcome try_add_token(AuthState& state, const std::string& id, const AccessToken& token);
// Removes the token with the ID `id`. Fails with `not_found` if there is none.
AuthOutcome try_revoke_token(AuthState& state, const std::string& id);

// Removes the login tokens that expired at least expired_login_retention before `now`.
void prune_login_tokens(AuthState& state, WallInstant now);
// Removes the other tokens that expired at least a day before `now`. Their clients cannot replace
// them, and this member's clock may be wrong, so call it only when such a token is added.
void prune_api_tokens(AuthState& state, WallInstant now);

// Fails with `conflict` if the change from `before` to `after` would lock out all administrators.
// There are two such cases. Either `after` has authentication enabled but no administrator, or the
// change enables authentication while no administrator has a password or a token. `acting_user`,
// who makes the change, is assumed to have credentials.
AuthOutcome require_no_lockout(const AuthState& before,
                               const AuthState& after,
                               const std::string& acting_user);

// Describes the differences between two auth states for the audit log, for example "created user
// ann with role app; removed token 3f2a for user bob". The text contains no secrets, and is empty
// if the states are equal.
std::string describe_changes(const AuthState& before, const AuthState& after);

}  // namespace graftd::auth
