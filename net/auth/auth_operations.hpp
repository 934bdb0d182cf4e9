#pragma once

#include "net/auth/auth_context.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

// How a visit that was admitted reads and changes the roster of its cluster, in either protocol.

namespace graftd::auth {

constexpr Duration login_token_ttl = std::chrono::hours(12);
constexpr std::size_t password_bytes_min = 8;
constexpr std::size_t password_bytes_max = 1024;

// A visit, for as long as it may take, and who is told if nothing comes of it: Refused or Unknown.
struct AuthOperation {
  std::shared_ptr<AuthContext> context;
  Instant deadline;
  std::function<void(const kv::Response&)> fail;
};

// See net/auth/auth_edits.hpp. It is made anew when somebody else has changed the roster meanwhile.
using AuthEdit = std::function<std::optional<kv::Error>(AuthState&)>;
using TokenCallback = std::function<void(const IssuedToken&)>;

// The last one.
void read_auth_state(const AuthOperation& op, std::function<void(const ActiveAuthState&)> done);

void update_auth_state(const AuthOperation& op, AuthEdit edit, std::function<void()> done);

// Refuses one that is too short or too long.
void hash_new_password(const AuthOperation& op,
                       std::string password,
                       std::function<void(const std::string& hash)> done);

// Gives `token` its id and secret. It is added together with what `before` does.
void issue_token(const AuthOperation& op, AccessToken token, AuthEdit prepare, TokenCallback done);

struct LoginRequest {
  std::string user;
  std::string password;
  bool reuse_token = false;  // with other logins of the user that do
};

// A token for login_time. A wrong name and a wrong password are refused alike: unauthenticated.
void log_in(const AuthOperation& op, LoginRequest login, TokenCallback done);

}  // namespace graftd::auth
