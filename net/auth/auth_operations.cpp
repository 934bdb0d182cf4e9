#include "net/auth/auth_operations.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/auth/password_hash.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::auth {
namespace {

constexpr std::size_t token_id_digits = 12;
// The Requester::user of clients that are known to be administrators. It is not a valid user name.
constexpr std::string_view administrators_turn = "an administrator";

Authorizer& authorizer_of(const AuthOperation& op) { return op.context->authorizer(); }

// Returns a callback that runs `next` on success and passes an error to `op.fail`.
OutcomeCallback on_success(const AuthOperation& op, std::function<void()> next) {
  return [op, next = std::move(next)](const AuthOutcome& outcome) {
    outcome ? next() : op.fail(outcome.error());
  };
}

// Checks that the client may make this change. While authentication is disabled, a change requires
// a client certificate. Otherwise the first client to connect could take over the cluster, and
// secrets would be sent in plaintext. open_until_auth_enable accepts that risk.
AuthOutcome authorize_change(AuthContext& auth_context,
                             const AuthState& before,
                             const AuthState& after) {
  const AccessRules& rules = auth_context.authorizer().service().rules();
  const bool lacks_root = after.auth_enabled && !has_root_user(after);
  if (!rules.has_builtin_roles && lacks_root && has_root_user(before)) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::conflict,
                  "the user root must keep the role root; disable authentication first"});
  }
  // An open store, or one that has its root user, locks nobody out.
  if (rules.open_until_auth_enable && !lacks_root) {
    return {};
  }
  if (!before.auth_enabled && !auth_context.identity().has_client_certificate()) {
    return std::unexpected(auth_context.audit_denial(kv::error_with_advice(
        kv::ErrorCode::conflict,
        "until authentication is enabled, changing users, roles and tokens requires a client "
        "certificate",
        "create one with `graftd cert new -client NAME`, and pass -certs to nodes and clients")));
  }
  return require_no_lockout(before, after, auth_context.user());
}

// Replaces `before` with `after` by compare-and-swap and audits the change. Calls `on_conflict` if
// another update was committed since `before` was read.
void write_auth_state(const AuthOperation& op,
                      const ActiveAuthState& before,
                      const AuthState& after,
                      const std::function<void()>& done,
                      const std::function<void()>& on_conflict) {
  const std::string changes = describe_changes(before.state, after);
  const auto on_response = [=](const replica::ClientResponse& response) {
    const auto* error = std::get_if<kv::Error>(&response.body);
    if (error != nullptr && error->code == kv::ErrorCode::auth_changed) {
      return on_conflict();
    }
    if (!std::holds_alternative<kv::AppliedResponse>(response.body)) {
      if (std::holds_alternative<kv::UnknownOutcome>(response.body)) {
        op.context->audit_allowed("outcome unknown: " + changes);
      }
      return op.fail(response.body);
    }
    op.context->audit_allowed(changes);
    done();
  };
  op.context->authorizer().state_sync().write(before, after, op.deadline, on_response);
}

// Does the work of update_auth_state() for a caller that has its turn. It can still conflict with
// an update from another thread or member.
void apply_edit(const AuthOperation& op, const StateEdit& edit, const std::function<void()>& done) {
  read_auth_state(op, [=](const ActiveAuthState& before) {
    AuthState after = before.state;
    if (const AuthOutcome edited = edit(after); !edited) {
      return op.fail(edited.error());
    }
    if (after == before.state) {
      return done();
    }
    if (const AuthOutcome allowed = authorize_change(*op.context, before.state, after); !allowed) {
      return op.fail(allowed.error());
    }
    prune_login_tokens(after, authorizer_of(op).wall_now());
    write_auth_state(op, before, after, done, [=] {
      if (authorizer_of(op).now() >= op.deadline) {
        return op.fail(
            kv::Error{kv::ErrorCode::busy, "users or roles were changed concurrently; try again"});
      }
      apply_edit(op, edit, done);
    });
  });
}

// Returns a callback that lets the next update start, and then calls `callback`.
template <class... Args>
std::function<void(Args...)> ending_turn(const std::function<void(Args...)>& callback,
                                         const std::function<void()>& on_finished) {
  return [callback, on_finished](Args... args) {
    on_finished();
    callback(args...);
  };
}

IssuedToken generate_token(const AccessToken& token) {
  const std::string id = net::random_secret().substr(0, token_id_digits);
  const std::string secret = net::random_secret();
  IssuedToken issued{.id = id, .bearer_token = fmt::format("{}.{}", id, secret), .stored = token};
  issued.stored.secret_hash = net::sha256(secret);
  return issued;
}

// Returns an edit that applies `prepare` and then adds the token.
StateEdit adding_token(const IssuedToken& issued, const StateEdit& prepare) {
  return [prepare, issued](AuthState& state) {
    const AuthOutcome prepared = prepare(state);
    return prepared ? try_add_token(state, issued.id, issued.stored) : prepared;
  };
}

// Returns `op` with its deadline postponed by the time since `queued_at`. A client that has waited
// its turn for a hash must not then fail for lack of time.
AuthOperation after_waiting(AuthOperation op, Instant queued_at) {
  op.deadline += authorizer_of(op).now() - queued_at;
  return op;
}

// Returns a thread-safe test of whether the client still waits for `op`.
std::function<bool()> make_is_awaited(const AuthOperation& op) {
  return [call = op.call, account = op.context->account()] {
    const bool is_canceled = call && call->expired();
    return !is_canceled && (account == nullptr || !account->is_abandoned());
  };
}

// Returns an empty string if the user does not exist or has no password.
std::string password_hash_of(const AuthState& state, const std::string& user) {
  const auto found = state.users.find(user);
  return found == state.users.end() ? "" : found->second.password_hash;
}

kv::Error invalid_login_error() {
  return {kv::ErrorCode::unauthenticated, "invalid user name or password"};
}

// Returns this node's shared login token for `user`, if more than half of its TTL remains.
std::optional<IssuedToken> find_shared_token(Authorizer& authorizer, const std::string& user) {
  const std::string bearer_token = authorizer.service().shared_login_token(user);
  const auto& tokens = authorizer.current_state().state.tokens;
  const auto found = tokens.find(bearer_token.substr(0, bearer_token.find('.')));
  if (found == tokens.end() ||
      found->second.is_expired(authorizer.wall_now() + authorizer.service().login_ttl() / 2)) {
    return std::nullopt;
  }
  return IssuedToken{found->first, bearer_token, found->second};
}

bool has_too_many_logins(const AuthState& state, const std::string& user, WallInstant now) {
  const auto is_valid_login = [&](const auto& entry) {
    return entry.second.from_login && entry.second.user == user && !entry.second.is_expired(now);
  };
  return std::cmp_greater_equal(std::ranges::count_if(state.tokens, is_valid_login),
                                separate_logins_max);
}

// Issues or reuses a token for a client whose password matched `hash`. Fails if the password has
// been changed in the meantime.
void issue_login_token(const AuthOperation& op,
                       const LoginRequest& login,
                       const std::string& hash,
                       TokenCallback done) {
  const auto require_same_password = [user = login.user, hash](const AuthState& state) {
    return password_hash_of(state, user) == hash ? AuthOutcome()
                                                 : std::unexpected(invalid_login_error());
  };
  Authorizer& authorizer = op.context->authorizer();
  if (const AuthOutcome same = require_same_password(authorizer.current_state().state); !same) {
    return op.fail(op.context->audit_failed_login(same.error()));
  }
  op.context->identity().on_logged_in();
  const WallInstant now = authorizer_of(op).wall_now();
  const bool is_shared =
      login.reuse_token || has_too_many_logins(authorizer.current_state().state, login.user, now);
  if (const auto shared = is_shared ? find_shared_token(authorizer, login.user) : std::nullopt) {
    op.context->audit_allowed("logged in with token " + shared->id);
    return done(*shared);
  }
  if (!authorizer.service().try_count_new_login(login.user, authorizer_of(op).now())) {
    return op.fail(op.context->audit_failed_login(kv::error_with_advice(
        kv::ErrorCode::busy, "this user logs in too often", "reuse a token, or wait a second")));
  }
  const IssuedToken token = generate_token({.user = login.user,
                                            .expires_at = now + authorizer.service().login_ttl(),
                                            .from_login = true});
  apply_edit(op,
             adding_token(token, require_same_password),
             [&authorizer, is_shared, token, done = std::move(done)] {
               if (is_shared) {
                 authorizer.service().set_shared_login_token(token.stored.user, token.bearer_token);
               }
               done(token);
             });
}

// In its turn, a login also finds the token that an earlier one of the same user has issued.
void queue_login(const AuthOperation& op,
                 Instant queued_at,
                 const LoginRequest& login,
                 const std::string& hash,
                 const TokenCallback& done) {
  authorizer_of(op).updates().run_in_turn([=](const std::function<void()>& on_finished) {
    const AuthOperation turn{op.context, op.deadline, ending_turn(op.fail, on_finished)};
    issue_login_token(after_waiting(turn, queued_at), login, hash, ending_turn(done, on_finished));
  });
}

// Checks the password on the hash thread, and calls queue_login() if it is correct.
void check_password(const AuthOperation& op, const LoginRequest& login, const TokenCallback& done) {
  Authorizer& authorizer = op.context->authorizer();
  const std::string hash = password_hash_of(authorizer.current_state().state, login.user);
  // Unknown names share one turn in the queue, and are not audited: such a name may be a password
  // that was typed into the wrong field.
  op.context->identity().set_user(hash.empty() ? "" : login.user);
  // A client that has already proved to be an administrator does not queue behind guessers of the
  // same name.
  Requester requester = op.context->identity().requester();
  const std::shared_ptr<net::ClientAccount>& account = op.context->account();
  if (op.context->identity().is_trusted() && account != nullptr &&
      account->trust() == net::Trust::admin) {
    requester.user = administrators_turn;
  }
  const auto matches = std::make_shared<bool>(false);
  authorizer.hash_jobs().run(
      requester,
      make_is_awaited(op),
      [matches, hash, password = login.password, cost = authorizer.service().bcrypt_cost()] {
        *matches = net::verify_password(password, hash, cost);
      },
      [=, queued_at = authorizer_of(op).now()](const AuthOutcome& hashed) {
        if (hashed && *matches) {
          return queue_login(op, queued_at, login, hash, done);
        }
        if (hashed && account != nullptr) {
          account->count_failed_login();
        }
        op.fail(op.context->audit_failed_login(hashed.error_or(invalid_login_error())));
      });
}

}  // namespace

void read_auth_state(const AuthOperation& op, std::function<void(const ActiveAuthState&)> done) {
  op.context->authorizer().state_sync().refresh(
      op.deadline, on_success(op, [op, done = std::move(done)] {
        const auto active = op.context->authorizer().service().current_state();
        if (const AuthOutcome allowed = op.context->require_route_access(); !allowed) {
          op.fail(op.context->audit_denial(allowed.error()));
        } else {
          done(*active);
        }
      }));
}

void update_auth_state(const AuthOperation& op,
                       const StateEdit& edit,
                       const std::function<void()>& done) {
  authorizer_of(op).updates().run_in_turn([=](const std::function<void()>& on_finished) {
    const AuthOperation turn{op.context, op.deadline, ending_turn(op.fail, on_finished)};
    apply_edit(turn, edit, ending_turn(done, on_finished));
  });
}

void hash_new_password(const AuthOperation& op,
                       std::string password,
                       std::function<void(const std::string& hash)> done) {
  const std::size_t bytes_min = op.context->authorizer().service().rules().password_bytes_min;
  if (password.size() < bytes_min || password.size() > net::bcrypt_password_bytes_max ||
      password.contains('\0')) {
    return op.fail(kv::Error{kv::ErrorCode::bad_request,
                             fmt::format("a password must be {} to {} bytes long and have no NUL "
                                         "byte, because bcrypt would ignore the rest",
                                         bytes_min,
                                         net::bcrypt_password_bytes_max)});
  }
  // Only administrators set passwords. They get their own turn, apart from guessers of their names.
  Requester requester = op.context->identity().requester();
  requester.user = administrators_turn;
  const auto hash = std::make_shared<std::string>();
  op.context->authorizer().hash_jobs().run(
      requester,
      make_is_awaited(op),
      [hash, password = std::move(password), cost = authorizer_of(op).service().bcrypt_cost()] {
        *hash = net::hash_password(password, cost);
      },
      on_success(op, [hash, done = std::move(done)] { done(*hash); }));
}

void issue_token(const AuthOperation& op,
                 const AccessToken& token,
                 const StateEdit& prepare,
                 const TokenCallback& done) {
  const IssuedToken issued = generate_token(token);
  const auto prune_and_prepare = [prepare, now = authorizer_of(op).wall_now()](AuthState& state) {
    prune_api_tokens(state, now);
    return prepare(state);
  };
  update_auth_state(op, adding_token(issued, prune_and_prepare), [done, issued] { done(issued); });
}

void log_in(const AuthOperation& op, const LoginRequest& login, const TokenCallback& done) {
  if (login.password.size() > password_bytes_max) {
    return op.fail(op.context->audit_failed_login(invalid_login_error()));
  }
  Authorizer& authorizer = op.context->authorizer();
  const OutcomeCallback on_refreshed = on_success(op, [=, &authorizer] {
    if (!authorizer.current_state().state.auth_enabled) {
      op.context->meter().ignore_errors();  // Clients continue without a token.
      return op.fail(
          kv::Error{kv::ErrorCode::conflict,
                    "authentication is not enabled because this cluster has no administrator"});
    }
    check_password(op, login, done);
  });
  if (authorizer.current_state().source == AuthSource::cluster) {
    authorizer.state_sync().try_refresh(op.context->identity().requester(), on_refreshed);
  } else {
    authorizer.state_sync().refresh(op.deadline, on_refreshed);
  }
}

}  // namespace graftd::auth
