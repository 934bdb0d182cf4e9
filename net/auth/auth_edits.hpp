#pragma once

#include "core/kv/request.hpp"
#include "net/auth/auth_state.hpp"

#include <cstddef>
#include <optional>
#include <string>

// What administrators do to a roster. Each returns why it cannot be, or nothing; a roster for which
// something was refused is thrown away.

namespace graftd {

// Of one user; with the next one the oldest ends.
constexpr std::size_t logins_max = 64;

// They make the user or role where there is none.
std::optional<Refused> set_user(Roster& roster, const std::string& name, const RoleNames& roles);
std::optional<Refused> set_role(Roster& roster, const std::string& name, const Rights& rights);

// Ends the logins that were made with the one before.
std::optional<Refused> set_password(Roster& roster, const std::string& user, std::string hash);

// With their tokens; and from all who have it.
std::optional<Refused> remove_user(Roster& roster, const std::string& name);
std::optional<Refused> remove_role(Roster& roster, const std::string& name);

std::optional<Refused> add_token(Roster& roster, const std::string& id, const AccessToken& token);
std::optional<Refused> revoke_token(Roster& roster, const std::string& id);

// Whether `after` would lock out the administrators; `by` has made it of `before`.
std::optional<Refused> lockout_of(const Roster& before, const Roster& after, const std::string& by);

// What differs, for the audit: "made user ann with app; removed token 3f2a of bob".
std::string differences_of(const Roster& before, const Roster& after);

}  // namespace graftd
