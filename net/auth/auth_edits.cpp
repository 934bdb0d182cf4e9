#include "net/auth/auth_edits.hpp"

#include "core/ascii.hpp"
#include "core/json_writer.hpp"

#include <algorithm>
#include <utility>

namespace graftd {
namespace {

constexpr std::size_t name_bytes_max = 64;

std::optional<Refused> flaw_of_name(const std::string& name) {
  const auto belongs = [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z') ||
           std::string_view("._-@:").find(c) != std::string_view::npos;
  };
  if (name.empty() || name.size() > name_bytes_max || !std::ranges::all_of(name, belongs)) {
    return Refused{ErrorCode::bad_request, "a name must be 1 to 64 letters, digits or . _ - @ :"};
  }
  return std::nullopt;
}

Refused there_is_no(const std::string& kind, const std::string& name) {
  return {ErrorCode::not_found,
          kind + " \"" + name.substr(0, name_bytes_max) + "\" not found; see `graftd client " +
              kind + " list`"};
}

Refused is_built_in(const std::string& role) {
  return {ErrorCode::conflict, "the role " + role + " is built in and cannot be changed"};
}

std::string text_of(const Rights& rights) {
  std::string text = rights.admin ? " admin" : "";
  text += rights.chaos ? " chaos" : "";
  text += rights.observe ? " observe" : "";
  for (const KeyGrant& grant : rights.grants) {
    text += grant.write ? " write=" : " read=";
    append_json_string(text, grant.keys.from);
  }
  return text.empty() ? text : " with" + text;
}

std::string text_of(const User& user) {
  std::string text;
  for (const std::string& role : user.roles) {
    text += (text.empty() ? " with role " : ", ") + role;
  }
  return user.password_hash.empty() ? text : text + " (has a password)";
}

std::string text_of(const AccessToken& token) { return " for user " + token.user; }

template <class ByName>
std::string differences_in(const ByName& before, const ByName& after, const std::string& kind) {
  std::string text;
  for (const auto& [name, one] : after) {
    const auto was = before.find(name);
    if (was == before.end() || was->second != one) {
      text +=
          (was == before.end() ? "; created " : "; changed ") + kind + " " + name + text_of(one);
    }
  }
  for (const auto& [name, one] : before) {
    text += after.contains(name) ? "" : "; removed " + kind + " " + name + text_of(one);
  }
  return text;
}

}  // namespace

std::optional<Refused> set_user(Roster& roster, const std::string& name, const RoleNames& roles) {
  for (const std::string& role : roles) {
    if (find_role(roster, role) == nullptr) {
      return there_is_no("role", role);
    }
  }
  roster.users[name].roles = roles;
  return flaw_of_name(name);
}

std::optional<Refused> set_role(Roster& roster, const std::string& name, const Rights& rights) {
  if (built_in_roles().contains(name)) {
    return is_built_in(name);
  }
  roster.roles[name] = rights;
  return flaw_of_name(name);
}

std::optional<Refused> set_password(Roster& roster, const std::string& user, std::string hash) {
  if (!roster.users.contains(user)) {
    return there_is_no("user", user);
  }
  roster.users[user].password_hash = std::move(hash);
  std::erase_if(roster.tokens,
                [&](const auto& one) { return one.second.of_login && one.second.user == user; });
  return std::nullopt;
}

std::optional<Refused> remove_user(Roster& roster, const std::string& name) {
  if (roster.users.erase(name) == 0) {
    return there_is_no("user", name);
  }
  std::erase_if(roster.tokens, [&](const auto& one) { return one.second.user == name; });
  return std::nullopt;
}

std::optional<Refused> remove_role(Roster& roster, const std::string& name) {
  if (roster.roles.erase(name) == 0) {
    return built_in_roles().contains(name) ? is_built_in(name) : there_is_no("role", name);
  }
  for (auto& one : roster.users) {
    one.second.roles.erase(name);
  }
  return std::nullopt;
}

std::optional<Refused> add_token(Roster& roster, const std::string& id, const AccessToken& token) {
  if (!roster.users.contains(token.user)) {
    return Refused{ErrorCode::not_found, "user not found; specify a role to create the user"};
  }
  std::set<std::pair<std::optional<WallInstant>, std::string>> logins;
  for (const auto& [other_id, other] : roster.tokens) {
    if (other.of_login && other.user == token.user) {
      logins.emplace(other.ends, other_id);
    }
  }
  if (token.of_login && logins.size() >= logins_max) {
    roster.tokens.erase(logins.begin()->second);
  }
  roster.tokens[id] = token;
  return std::nullopt;
}

std::optional<Refused> revoke_token(Roster& roster, const std::string& id) {
  return roster.tokens.erase(id) == 0 ? std::optional(there_is_no("token", id)) : std::nullopt;
}

std::optional<Refused> lockout_of(const Roster& before,
                                  const Roster& after,
                                  const std::string& by) {
  if (after.closed && !has_administrator(after)) {
    return Refused{
        ErrorCode::conflict,
        "the change would leave the cluster without an administrator; create another one first"};
  }
  const auto gets_in = [&](const auto& user) {
    const auto is_own = [&](const auto& token) { return token.second.user == user.first; };
    return rights_of(after, user.second).admin &&
           (user.first == by || !user.second.password_hash.empty() ||
            std::ranges::any_of(after.tokens, is_own));
  };
  if (after.closed && !before.closed && std::ranges::none_of(after.users, gets_in)) {
    return Refused{ErrorCode::conflict,
                   "creating the first administrator enables authentication, but this one has no "
                   "credentials; use `graftd client token new NAME -role admin`"};
  }
  return std::nullopt;
}

std::string differences_of(const Roster& before, const Roster& after) {
  std::string text = differences_in(before.roles, after.roles, "role") +
                     differences_in(before.users, after.users, "user") +
                     differences_in(before.tokens, after.tokens, "token");
  if (before.closed != after.closed) {
    text += after.closed ? "; enabled authentication" : "; disabled authentication";
  }
  return text.erase(0, 2);
}

}  // namespace graftd
