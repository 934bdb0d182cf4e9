#pragma once

#include "net/auth/auth_context.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

// Asynchronous operations that read and change the cluster's auth state on behalf of a client. The
// HTTP API and the etcd API share them. Call them on the thread of the client's Authorizer. Each
// operation ends by calling either its `done` callback or AuthOperation::fail.

namespace graftd::auth {

// Once a user has this many valid login tokens, further logins share one token per node.
constexpr std::size_t separate_logins_max = 64;
// Maximum length of a password at login. Old versions of etcd accepted more than bcrypt reads.
constexpr std::size_t password_bytes_max = 1024;

// The arguments that all asynchronous auth operations share: the client, the deadline and the
// failure callback.
struct AuthOperation {
  std::shared_ptr<AuthContext> context;  // The client. Its authenticate() must have succeeded.
  Instant deadline;  // For the replica requests of the operation, including retries.
  // Called instead of the operation's `done` callback, with a kv::Error or a kv::UnknownOutcome.
  std::function<void(const kv::Response&)> fail;
  std::optional<std::weak_ptr<const void>> call{};  // As in RequestOrigin.
};

// Modifies a copy of the auth state, usually with the functions in auth_edits.hpp. An error aborts
// the update. The edit runs again on a fresh copy after a concurrent update, so it must be
// repeatable.
using StateEdit = std::function<AuthOutcome(AuthState&)>;
// Receives a token that was issued successfully, including its secret.
using TokenCallback = std::function<void(const IssuedToken&)>;

// Reads the latest users, roles and tokens with a linearizable read and passes them to `done`.
// Calls `op.fail` instead if the read fails, or if the result shows that the client lacks the
// permission that its request requires.
void read_auth_state(const AuthOperation& op, std::function<void(const ActiveAuthState&)> done);

// Applies `edit` to the latest auth state and replicates the result by compare-and-swap, retrying
// on conflicts until `op.deadline`. Also prunes expired logins and audits the change. Calls `done`
// once the change is committed, or without writing if `edit` changes nothing. Updates take turns.
//
// Calls `op.fail` instead if `edit`, the read or the write fails, if the change would lock out the
// administrators, or if authentication is disabled and the client has no client certificate (except
// under etcd's rules).
void update_auth_state(const AuthOperation& op,
                       const StateEdit& edit,
                       const std::function<void()>& done);

// Hashes `password` on the hash worker and passes the hash to `done`. Calls `op.fail` with
// `bad_request` if the password is too short or bcrypt would truncate it, or with `busy` if the
// hash queue is full.
void hash_new_password(const AuthOperation& op,
                       std::string password,
                       std::function<void(const std::string& hash)> done);

// Generates a random ID and secret for `token`, adds the token to the replicated auth state and
// passes it to `done`. `prepare` runs first in the same atomic update, for example to create the
// user; it must not be empty. Calls `op.fail` if the update fails.
void issue_token(const AuthOperation& op,
                 const AccessToken& token,
                 const StateEdit& prepare,
                 const TokenCallback& done);

// The arguments of log_in(): a user name and a plaintext password.
struct LoginRequest {
  std::string user;
  std::string password;
  // Whether the login should return this node's shared token for the user, even below
  // separate_logins_max. etcd clients set it, because they log in on every connection and never log
  // out. A token is shared while more than half of its TTL remains.
  bool reuse_token = false;
};

// Verifies the password in `login` and passes a token to `done`. A new token expires after
// AuthService::login_ttl() unless it is used. An earlier token may be returned (see LoginRequest).
// Calls `op.fail` with `unauthenticated` if the user name or password is wrong, and with `conflict`
// if authentication is disabled. Other errors, such as `busy`, also go to `op.fail`.
void log_in(const AuthOperation& op, const LoginRequest& login, const TokenCallback& done);

}  // namespace graftd::auth
