#include "net/auth/auth_edits.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace graftd::auth {
namespace {

constexpr std::size_t name_bytes_max = 64;

AuthOutcome require_valid_name(const std::string& name) {
  const auto is_allowed_char = [](char c) {
    return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') ||
           std::string_view("._-@:").find(c) != std::string_view::npos;
  };
  if (name.empty() || name.size() > name_bytes_max || !std::ranges::all_of(name, is_allowed_char)) {
    return std::unexpected(kv::Error{kv::ErrorCode::bad_request,
                                     "a name must be 1 to 64 letters, digits or . _ - @ :"});
  }
  return {};
}

kv::Error not_found_error(const std::string& kind, const std::string& name) {
  return {kv::ErrorCode::not_found,
          fmt::format("{} \"{}\" not found; see `graftd client {} list`",
                      kind,
                      name.substr(0, name_bytes_max),
                      kind)};
}

kv::Error built_in_role_error(const std::string& role) {
  return {kv::ErrorCode::conflict,
          fmt::format("the role {} is built in and cannot be changed", role)};
}

std::string describe(const Permissions& permissions) {
  std::string text = permissions.admin ? " admin" : "";
  text += permissions.chaos ? " chaos" : "";
  text += permissions.observe ? " observe" : "";
  for (const KeyGrant& grant : permissions.grants) {
    text += grant.write ? " write=" : " read=";
    append_json_string(text, grant.range.from);
  }
  return text.empty() ? text : " with" + text;
}

std::string describe(const User& user) {
  const std::string text =
      user.roles.empty() ? "" : fmt::format(" with role {}", fmt::join(user.roles, ", "));
  return user.password_hash.empty() ? text : text + " (has a password)";
}

std::string describe(const AccessToken& token) { return " for user " + token.user; }

// Lists the created, changed and removed entries of a map. Each item begins with "; ".
template <class Map>
std::string describe_map_changes(const Map& before, const Map& after, const std::string& kind) {
  std::string text;
  for (const auto& [name, item] : after) {
    const auto previous = before.find(name);
    if (previous == before.end() || previous->second != item) {
      text += fmt::format("{}{} {}{}",
                          previous == before.end() ? "; created " : "; changed ",
                          kind,
                          name,
                          describe(item));
    }
  }
  for (const auto& [name, item] : before) {
    text +=
        after.contains(name) ? "" : fmt::format("; removed {} {}{}", kind, name, describe(item));
  }
  return text;
}

}  // namespace

AuthOutcome try_set_user(AuthState& state, const std::string& name, const RoleNames& roles) {
  for (const std::string& role : roles) {
    if (find_role(state, role) == nullptr) {
      return std::unexpected(not_found_error("role", role));
    }
  }
  const auto [user, is_new] = state.users.try_emplace(name);
  user->second.roles = roles;
  return is_new ? require_valid_name(name) : AuthOutcome();
}

AuthOutcome try_set_role(AuthState& state,
                         const std::string& name,
                         const Permissions& permissions) {
  const bool is_new = !state.roles.contains(name);
  if (name == root_name || (is_new && built_in_roles().contains(name))) {
    return std::unexpected(built_in_role_error(name));
  }
  state.roles[name] = permissions;
  return is_new ? require_valid_name(name) : AuthOutcome();
}

AuthOutcome try_set_password(AuthState& state, const std::string& user, std::string hash) {
  if (!state.users.contains(user)) {
    return std::unexpected(not_found_error("user", user));
  }
  state.users[user].password_hash = std::move(hash);
  std::erase_if(state.tokens, [&](const auto& entry) {
    return entry.second.from_login && entry.second.user == user;
  });
  return {};
}

AuthOutcome try_remove_user(AuthState& state, const std::string& name) {
  if (state.users.erase(name) == 0) {
    return std::unexpected(not_found_error("user", name));
  }
  std::erase_if(state.tokens, [&](const auto& entry) { return entry.second.user == name; });
  return {};
}

AuthOutcome try_remove_role(AuthState& state, const std::string& name) {
  if (state.roles.erase(name) == 0) {
    return std::unexpected(built_in_roles().contains(name) ? built_in_role_error(name)
                                                           : not_found_error("role", name));
  }
  for (auto& entry : state.users) {
    entry.second.roles.erase(name);
  }
  return {};
}

AuthOutcome try_add_token(AuthState& state, const std::string& id, const AccessToken& token) {
  if (!state.users.contains(token.user)) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::not_found, "user not found; specify a role to create the user"});
  }
  std::set<std::pair<std::optional<WallInstant>, std::string>> login_tokens;
  for (const auto& [other_id, other] : state.tokens) {
    if (other.from_login && other.user == token.user) {
      login_tokens.emplace(other.expires_at, other_id);
    }
  }
  if (token.from_login && login_tokens.size() >= login_tokens_max) {
    state.tokens.erase(login_tokens.begin()->second);
  }
  state.tokens[id] = token;
  return {};
}

AuthOutcome try_revoke_token(AuthState& state, const std::string& id) {
  if (state.tokens.erase(id) == 0) {
    return std::unexpected(not_found_error("token", id));
  }
  return {};
}

void prune_login_tokens(AuthState& state, WallInstant now) {
  std::erase_if(state.tokens, [now](const auto& entry) {
    return entry.second.from_login && entry.second.is_expired(now - expired_login_retention);
  });
}

void prune_api_tokens(AuthState& state, WallInstant now) {
  std::erase_if(state.tokens, [now](const auto& entry) {
    return !entry.second.from_login && entry.second.is_expired(now - std::chrono::days(1));
  });
}

AuthOutcome require_no_lockout(const AuthState& before,
                               const AuthState& after,
                               const std::string& acting_user) {
  if (after.auth_enabled && !has_administrator(after)) {
    return std::unexpected(kv::Error{
        kv::ErrorCode::conflict,
        "the change would leave the cluster without an administrator; create another one first"});
  }
  const auto is_usable_admin = [&](const auto& user) {
    const auto belongs_to_user = [&](const auto& token) { return token.second.user == user.first; };
    return is_administrator(after, user.second) &&
           (user.first == acting_user || !user.second.password_hash.empty() ||
            std::ranges::any_of(after.tokens, belongs_to_user));
  };
  if (after.auth_enabled && !before.auth_enabled &&
      std::ranges::none_of(after.users, is_usable_admin)) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::conflict,
                  "creating the first administrator enables authentication, but this one has no "
                  "credentials; use `graftd client token new NAME -role admin`"});
  }
  return {};
}

std::string describe_changes(const AuthState& before, const AuthState& after) {
  std::string text = describe_map_changes(before.roles, after.roles, "role") +
                     describe_map_changes(before.users, after.users, "user") +
                     describe_map_changes(before.tokens, after.tokens, "token");
  if (before.auth_enabled != after.auth_enabled) {
    text += after.auth_enabled ? "; enabled authentication" : "; disabled authentication";
  }
  return text.erase(0, 2);
}

}  // namespace graftd::auth
