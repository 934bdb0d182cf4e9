#include "net/auth/auth_operations.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/password_hash.hpp"

#include <fmt/core.h>

#include <utility>

namespace graftd::auth {
namespace {

constexpr std::size_t token_id_digits = 12;

const Callbacks& callbacks_of(const AuthOperation& op) {
  return op.context->authorizer().callbacks();
}

// Returns a callback that runs `next` on success and passes an error to `op.fail`.
AuthCallback on_success(const AuthOperation& op, std::function<void()> next) {
  return
      [op, next = std::move(next)](const AuthResult& error) { error ? op.fail(*error) : next(); };
}

// Checks that the client may make this change. While authentication is disabled, a change requires
// a client certificate. Otherwise the first client to connect could take over the cluster, and
// secrets would be sent in plaintext.
AuthResult validate_change(AuthContext& auth_context,
                           const AuthState& before,
                           const AuthState& after) {
  if (!before.auth_enabled && !auth_context.has_client_certificate()) {
    return auth_context.audit_denial(
        {kv::ErrorCode::conflict,
         "until authentication is enabled, changing users, roles and tokens "
         "requires a client certificate; create one with `graftd cert new -client "
         "NAME`, and pass -certs to nodes and clients"});
  }
  return check_lockout(before, after, auth_context.user());
}

kv::Request make_compare_and_swap(Revision expected_revision, const std::string& encoded) {
  kv::Txn txn;
  txn.comparisons.push_back({.range = kv::single_key_range(kv::auth_state_key),
                             .target = kv::CompareTarget::mod_revision,
                             .number = expected_revision.value});
  txn.then_ops.emplace_back(kv::PutOp{std::string(kv::auth_state_key), encoded});
  return kv::TxnRequest{std::move(txn)};
}

// Replaces `before` with `after` by compare-and-swap and audits the change. Calls `on_conflict` if
// another update was committed since `before` was read.
void write_auth_state(const AuthOperation& op,
                      const ActiveAuthState& before,
                      const AuthState& after,
                      const std::function<void()>& done,
                      const std::function<void()>& on_conflict) {
  const std::string bytes = encode_auth_state(after);
  const std::string changes = describe_changes(before.state, after);
  const auto on_response = [=](const replica::ClientResponse& response) {
    const auto* txn = std::get_if<kv::TxnResponse>(&response.body);
    if (txn == nullptr) {
      if (std::holds_alternative<kv::UnknownOutcome>(response.body)) {
        op.context->audit_allowed("outcome unknown: " + changes);
      }
      return op.fail(response.body);
    }
    if (!txn->result.succeeded) {
      return on_conflict();
    }
    op.context->audit_allowed(changes);
    op.context->authorizer().service().update_state(txn->revision, bytes);
    done();
  };
  callbacks_of(op).submit(
      make_compare_and_swap(before.revision, bytes), op.deadline, {}, on_response);
}

void hash_secret_async(const AuthOperation& op,
                       std::string secret,
                       std::function<void(const std::string&)> done) {
  const auto hash = std::make_shared<std::string>();
  op.context->authorizer().run_hash_job(
      AuthService::HashPriority::token,
      [hash, secret = std::move(secret)] { *hash = net::hash_password(secret); },
      on_success(op, [hash, done = std::move(done)] { done(*hash); }));
}

// Returns an empty string if the user does not exist or has no password.
std::string password_hash_of(const AuthState& state, const std::string& user) {
  const auto found = state.users.find(user);
  return found == state.users.end() ? "" : found->second.password_hash;
}

kv::Error invalid_login_error() {
  return {kv::ErrorCode::unauthenticated, "invalid user name or password"};
}

// Issues or reuses a token for a client whose password matched `hash`. Fails if the password has
// been changed in the meantime.
void issue_login_token(const AuthOperation& op,
                       const LoginRequest& login,
                       const std::string& hash,
                       TokenCallback done) {
  const auto check_password_unchanged = [user = login.user, hash](const AuthState& state) {
    return password_hash_of(state, user) == hash ? AuthResult() : invalid_login_error();
  };
  Authorizer& authorizer = op.context->authorizer();
  if (const AuthResult error = check_password_unchanged(authorizer.current_state().state)) {
    return op.fail(*error);
  }
  op.context->on_logged_in();
  const WallInstant now = callbacks_of(op).wall_now();
  const auto cached = authorizer.login_token_cache().find(login.user);
  if (login.reuse_token && cached != authorizer.login_token_cache().end() &&
      cached->second.stored.expires_at > now + login_token_ttl / 2) {
    op.context->audit_allowed("logged in with token " + cached->second.id);
    return done(IssuedToken(cached->second));
  }
  issue_token(
      op,
      {.user = login.user, .expires_at = now + login_token_ttl, .from_login = true},
      check_password_unchanged,
      [&authorizer, reuse = login.reuse_token, done = std::move(done)](const IssuedToken& token) {
        if (reuse) {
          authorizer.login_token_cache().insert_or_assign(token.stored.user, token);
        }
        done(token);
      });
}

}  // namespace

void read_auth_state(const AuthOperation& op, std::function<void(const ActiveAuthState&)> done) {
  op.context->authorizer().refresh_state(
      op.deadline, on_success(op, [op, done = std::move(done)] {
        const auto active = op.context->authorizer().service().current_state();
        const AuthResult error = op.context->authorize_route();
        error ? op.fail(op.context->audit_denial(*error)) : done(*active);
      }));
}

void update_auth_state(const AuthOperation& op,
                       const AuthEdit& edit,
                       const std::function<void()>& done) {
  read_auth_state(op, [=](const ActiveAuthState& before) {
    AuthState after = before.state;
    AuthResult error = edit(after);
    if (!error && after == before.state) {
      return done();
    }
    error = error ? error : validate_change(*op.context, before.state, after);
    if (error) {
      return op.fail(*error);
    }
    std::erase_if(after.tokens, [now = callbacks_of(op).wall_now()](const auto& entry) {
      return entry.second.expires_at && *entry.second.expires_at < now;
    });
    write_auth_state(op, before, after, done, [=] {
      if (callbacks_of(op).now() >= op.deadline) {
        return op.fail(
            kv::Error{kv::ErrorCode::busy, "users or roles were changed concurrently; try again"});
      }
      update_auth_state(op, edit, done);
    });
  });
}

void hash_new_password(const AuthOperation& op,
                       std::string password,
                       std::function<void(const std::string& hash)> done) {
  if (password.size() < password_bytes_min || password.size() > password_bytes_max) {
    return op.fail(
        kv::Error{kv::ErrorCode::bad_request, "a password must be 8 to 1024 bytes long"});
  }
  hash_secret_async(op, std::move(password), std::move(done));
}

void issue_token(const AuthOperation& op,
                 const AccessToken& token,
                 const AuthEdit& prepare,
                 const TokenCallback& done) {
  const std::string id = net::random_secret().substr(0, token_id_digits);
  const std::string secret = net::random_secret();
  hash_secret_async(op, secret, [=](const std::string& hash) {
    IssuedToken issued{.id = id, .bearer_token = fmt::format("{}.{}", id, secret), .stored = token};
    issued.stored.secret_hash = hash;
    const auto edit = [prepare, issued](AuthState& state) {
      const AuthResult error = prepare(state);
      return error ? error : add_token(state, issued.id, issued.stored);
    };
    update_auth_state(op, edit, [done, issued] { done(issued); });
  });
}

void log_in(const AuthOperation& op, const LoginRequest& login, const TokenCallback& done) {
  if (login.password.size() > password_bytes_max) {
    return op.fail(op.context->audit_denial(invalid_login_error()));
  }
  op.context->authorizer().try_refresh_state(on_success(op, [=] {
    Authorizer& authorizer = op.context->authorizer();
    if (!authorizer.current_state().state.auth_enabled) {
      return op.fail(
          kv::Error{kv::ErrorCode::conflict,
                    "authentication is not enabled because this cluster has no administrator"});
    }
    const std::string hash = password_hash_of(authorizer.current_state().state, login.user);
    // Do not audit an unknown name: it may be a password that was typed into the wrong field.
    op.context->set_user(hash.empty() ? "" : login.user);
    const auto matches = std::make_shared<bool>(false);
    authorizer.run_hash_job(
        AuthService::HashPriority::password,
        [matches, hash, password = login.password] {
          *matches = net::verify_password(password, hash);
        },
        on_success(op, [=] {
          *matches ? issue_login_token(op, login, hash, done)
                   : op.fail(op.context->audit_denial(invalid_login_error()));
        }));
  }));
}

}  // namespace graftd::auth
