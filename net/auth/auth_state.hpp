#pragma once

#include "core/kv/auth_key.hpp"
#include "core/kv/transaction.hpp"
#include "core/types.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::auth {

// Who may do what in a cluster: its users, their roles and their tokens.
//
// All of it is the value of one key, so that it is replicated, saved and restored as any other, and
// changed by compare-and-swap: no two administrators can each remove the other. That key,
// roster_key, is the empty one. No client can name it, so it takes none away from anybody, and it
// lies before all others, so that one step keeps it out of every range (net/auth/key_access.hpp).

struct KeyGrant {
  kv::KeyRange range;
  bool read = false;
  bool write = false;
  bool operator==(const KeyGrant&) const = default;
};

// Of a role, or of all roles of a user together.
struct Permissions {
  std::vector<KeyGrant> grants{};
  bool observe = false;
  bool chaos = false;
  bool admin = false;  // has all others, and all keys
  bool operator==(const Permissions&) const = default;
};

using RoleNames = std::set<std::string>;

struct User {
  RoleNames roles{};
  std::string password_hash{};  // net/password_hash.hpp; empty: there is no password
  bool operator==(const User&) const = default;
};

struct AccessToken {
  std::string user;
  std::string secret_hash{};
  std::optional<WallInstant> expires_at{};  // nothing: when it is revoked
  bool from_login = false;                  // it was given for the password, and goes with that
  bool operator==(const AccessToken&) const = default;
};

struct AuthState {
  bool auth_enabled = false;  // what is not allowed is refused; then there is an administrator
  std::map<std::string, Permissions, std::less<>> roles{};  // besides those that are built in
  std::map<std::string, User, std::less<>> users{};
  std::map<std::string, AccessToken, std::less<>> tokens{};  // by their ids
  bool operator==(const AuthState&) const = default;
};

// One for each right, and "root", as etcd calls admin.
const std::map<std::string, Permissions, std::less<>>& built_in_roles();

// Null: there is none.
const Permissions* find_role(const AuthState& state, std::string_view name);

// With the grants in the order of their first keys.
Permissions effective_permissions(const AuthState& state, const User& user);

bool has_administrator(const AuthState& state);

std::string encode_auth_state(const AuthState& state);
// What cannot be read, as that of a later version, lets nobody in.
AuthState decode_auth_state(std::string_view bytes);

}  // namespace graftd::auth
