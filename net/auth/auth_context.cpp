#include "net/auth/auth_context.hpp"

#include "net/auth/audit_text.hpp"

#include <fmt/format.h>

#include <utility>

namespace graftd::auth {
namespace {

// Returns true if `permissions` are sufficient for a route that needs `required`.
bool satisfies(const Permissions& permissions, RequiredPermission required) {
  switch (required) {
    case RequiredPermission::admin:
      break;
    case RequiredPermission::chaos:
      return permissions.admin || permissions.chaos;
    case RequiredPermission::observe:
      return permissions.admin || permissions.observe;
    case RequiredPermission::keys:
      return permissions.admin || !permissions.grants.empty();
    case RequiredPermission::authenticated:
    case RequiredPermission::probe:
    case RequiredPermission::none:
      return true;
  }
  return permissions.admin;
}

kv::Error unauthenticated_error() {
  return kv::error_with_advice(kv::ErrorCode::unauthenticated,
                               "authentication required",
                               "use a client certificate (-certs) or send a token (GRAFTD_TOKEN, "
                               "`graftd client login`, or Authorization: Bearer ID.SECRET)");
}

kv::Error invalid_token_error() {
  return kv::error_with_advice(kv::ErrorCode::unauthenticated,
                               "the token is invalid, revoked or expired",
                               "run `graftd client login` or ask an administrator for a new one");
}

kv::Error forbidden_error(const std::string& user, const std::string& action) {
  return kv::error_with_advice(kv::ErrorCode::forbidden,
                               fmt::format("{} may not {}", user, action),
                               "ask an administrator for a role with this permission");
}

kv::Error unknown_users_error() {
  return {kv::ErrorCode::unavailable,
          "this member does not know its users yet, because its files were damaged; it answers "
          "once a leader has brought it up to date"};
}

}  // namespace

AuthContext::AuthContext(Authorizer& authorizer,
                         Credentials credentials,
                         RequiredPermission required_permission,
                         std::string action)
    : authorizer_(authorizer),
      identity_(authorizer, std::move(credentials)),
      required_(required_permission),
      meter_(identity_.credentials().meter ? identity_.credentials().meter
                                           : std::make_shared<net::RequestMeter>()) {
  meter_->record().method = std::move(action);
}

// ---- Authentication ----

// Operators need the status most while a member has no leader. Injected faults must be removable
// then too, because they may be the reason.
AuthSource AuthContext::required_source() const {
  switch (required_) {
    case RequiredPermission::none:
      return AuthSource::none;
    case RequiredPermission::authenticated:
    case RequiredPermission::probe:
    case RequiredPermission::observe:
    case RequiredPermission::chaos:
      return AuthSource::own_log;
    case RequiredPermission::keys:
    case RequiredPermission::admin:
      break;
  }
  return AuthSource::cluster;
}

void AuthContext::authenticate(OutcomeCallback done, Duration timeout) {
  if (required_ == RequiredPermission::none || is_member_request()) {
    return finish_authentication(done);
  }
  if (authorizer_.current_state().source >= required_source()) {
    return refresh_and_authenticate(std::move(done));
  }
  const Instant deadline = authorizer_.now() + timeout;
  auto resume = [self = shared_from_this(), done = std::move(done)](const AuthOutcome& refreshed) {
    if (!refreshed) {
      done(refreshed);
    } else {
      self->refresh_and_authenticate(done);
    }
  };
  if (required_source() == AuthSource::cluster) {
    return authorizer_.state_sync().refresh(deadline, std::move(resume));
  }
  // The response says why a member is not running yet.
  authorizer_.read_header(
      deadline, [&authorizer = authorizer_, resume](const replica::ClientResponse& response) {
        if (const auto* error = std::get_if<kv::Error>(&response.body)) {
          resume(std::unexpected(*error));
        } else if (authorizer.current_state().source == AuthSource::none) {
          resume(std::unexpected(unknown_users_error()));
        } else {
          resume({});
        }
      });
}

void AuthContext::refresh_and_authenticate(OutcomeCallback done) {
  if (!identity_.has_doubtful_token() || !authorizer_.current_state().state.auth_enabled) {
    return finish_authentication(done);
  }
  authorizer_.state_sync().try_refresh(
      identity_.requester(),
      [self = shared_from_this(), done = std::move(done)](const AuthOutcome& refreshed) {
        if (!refreshed) {
          done(refreshed);
        } else {
          self->finish_authentication(done);
        }
      });
}

void AuthContext::authenticate_unknown_token(const OutcomeCallback& done) {
  if (identity_.has_token() && user().empty()) {
    return finish_authentication(done);
  }
  done({});
}

void AuthContext::check_optional_credentials(std::function<void(bool is_user)> done) {
  if (identity_.is_trusted()) {
    return done(true);
  }
  // A starting member does not know yet whether it requires credentials.
  if (const ActiveAuthState& active = authorizer_.current_state();
      !identity_.has_token() && active.source >= AuthSource::own_log) {
    return done(identity_.has_certificate()
                    ? active.trust_of(*identity_.credentials().certificate) != net::Trust::anonymous
                    : !active.state.auth_enabled && authorizer_.service().starts_open());
  }
  requiring(RequiredPermission::authenticated)
      ->authenticate(
          [done = std::move(done)](const AuthOutcome& allowed) { done(allowed.has_value()); });
}

std::shared_ptr<AuthContext> AuthContext::requiring(RequiredPermission required) const {
  return std::make_shared<AuthContext>(
      authorizer_, identity_.credentials(), required, meter_->record().method);
}

// A permission that was just granted may not have been applied on this member yet.
bool AuthContext::claim_refresh_before_denial(const kv::Error& denial) {
  if (denial.code != kv::ErrorCode::forbidden || has_refreshed_) {
    return false;
  }
  has_refreshed_ = true;
  return true;
}

void AuthContext::finish_authentication(const OutcomeCallback& done) {
  identity_.identify(required_ != RequiredPermission::none);
  name_client();
  if (const AuthOutcome allowed = require_route_access(); !allowed) {
    if (claim_refresh_before_denial(allowed.error())) {
      return authorizer_.state_sync().try_refresh(
          identity_.requester(),
          [self = shared_from_this(), done](const AuthOutcome& /*refreshed*/) {
            self->finish_authentication(done);
          });
    }
    return done(std::unexpected(audit_denial(allowed.error())));
  }
  if (audits_allowed_requests()) {
    audit(AuditKind::allowed_request, meter_->record().method);
  }
  is_authenticated_ = true;
  done({});
}

// A certificate names the client even where it does not count as a credential.
void AuthContext::name_client() {
  if (const auto& account = identity_.credentials().account) {
    const auto& certificate = identity_.credentials().certificate;
    account->name_user(user().empty() && certificate ? certificate->name : user());
    meter_->record().client = account->name();
  }
}

// `graftd node check` inspects the members before its node has any auth state.
bool AuthContext::is_member_request() const {
  return identity_.is_member() && required_ == RequiredPermission::observe;
}

// ---- Route authorization ----

AuthOutcome AuthContext::require_route_access() {
  if (required_ == RequiredPermission::none || is_member_request()) {
    return {};
  }
  if (!authorizer_.current_state().state.auth_enabled) {
    if (!authorizer_.service().starts_open() && !identity_.has_certificate()) {
      return std::unexpected(kv::error_with_advice(
          kv::ErrorCode::unauthenticated,
          "authentication is not enabled, so this node accepts only clients with a certificate",
          "pass -certs DIR/admin"));
    }
    return {};
  }
  if (identity_.has_token() && (user().empty() || !identity_.is_token_still_accepted())) {
    return std::unexpected(invalid_token_error());
  }
  if (user().empty() && identity_.credentials().certificate) {
    return std::unexpected(
        kv::error_with_advice(kv::ErrorCode::unauthenticated,
                              "authentication required; under etcd's access rules, the "
                              "certificate does not name the user of this request",
                              "send a token from POST /v1/login"));
  }
  if (user().empty()) {
    return std::unexpected(unauthenticated_error());
  }
  return require_user_access(authorizer_.current_state());
}

AuthOutcome AuthContext::require_user_access(const ActiveAuthState& active) const {
  if (required_ == RequiredPermission::probe && !identity_.has_token() &&
      authorizer_.service().rules().any_certificate_may_probe) {
    return {};
  }
  const Permissions* permissions = active.permissions_of(user());
  if (permissions == nullptr && !identity_.has_token() &&
      identity_.credentials().certificate->is_member) {
    return std::unexpected(kv::error_with_advice(
        kv::ErrorCode::forbidden,
        fmt::format("the certificate belongs to member {}, which may only observe", user()),
        "pass a client's certificate directory to -certs"));
  }
  if (permissions == nullptr) {
    return std::unexpected(kv::error_with_advice(
        kv::ErrorCode::forbidden,
        fmt::format("the certificate belongs to {}, who is not a user", user()),
        fmt::format("an administrator can create the user: graftd client user set {} ROLE",
                    user())));
  }
  if (satisfies(*permissions, required_)) {
    return {};
  }
  const std::string permission_name(name_of(required_));
  return std::unexpected(forbidden_error(
      user(),
      required_ == RequiredPermission::keys
          ? "read or write any key"
          : "perform this operation, which requires the permission " + permission_name));
}

// ---- Key authorization ----

const Permissions* AuthContext::key_restrictions() {
  static const Permissions none;
  const ActiveAuthState& active = authorizer_.current_state();
  const Permissions* found = active.permissions_of(user());
  const Permissions& permissions = found == nullptr ? none : *found;
  return active.state.auth_enabled && !permissions.admin ? &permissions : nullptr;
}

AuthOutcome AuthContext::require_key_access(const KeyAccess& access) {
  record_access(access, *meter_);
  if (AuthOutcome allowed = require_route_access(); !allowed) {
    return allowed;
  }
  if (const Permissions* permissions = key_restrictions()) {
    if (const auto denied =
            first_denied_access(*permissions, access, authorizer_.service().rules())) {
      return std::unexpected(forbidden_error(user(), *denied));
    }
  }
  return {};
}

AuthOutcome AuthContext::require_watch_access(const kv::KeyRange& range) {
  KeyAccess access;
  access.read_ranges.push_back(range);
  if (const AuthOutcome allowed = require_key_access(access); !allowed) {
    return std::unexpected(audit_denial(allowed.error()));
  }
  return {};
}

void AuthContext::authorize_and_send(kv::Request&& request,
                                     Instant deadline,
                                     RequestOrigin&& origin,
                                     ResponseCallback&& done) {
  authorizer_.submit(
      shared_from_this(), std::move(request), deadline, std::move(origin), std::move(done));
}

// ---- Revocation and audit log ----

void AuthContext::on_access_revoked(std::function<void(const kv::Error&)> callback) {
  const bool is_registered = on_access_revoked_ != nullptr;
  on_access_revoked_ = std::move(callback);
  if (!is_registered) {
    authorizer_.streams().add(shared_from_this());
  }
}

void AuthContext::reauthorize() {
  if (!on_access_revoked_) {
    return;
  }
  if (const AuthOutcome allowed = require_route_access(); !allowed) {
    std::exchange(on_access_revoked_, nullptr)(audit_denial(allowed.error()));
  }
}

kv::Error AuthContext::audit_denial(kv::Error error) {
  const bool is_invalid_token =
      error.code == kv::ErrorCode::unauthenticated && identity_.has_token();
  audit(is_invalid_token ? AuditKind::invalid_token : AuditKind::denied_request,
        meter_->record().method,
        error.reason());
  return error;
}

kv::Error AuthContext::audit_failed_login(kv::Error error) {
  audit(AuditKind::failed_login, meter_->record().method, error.reason());
  return error;
}

void AuthContext::audit_allowed(std::string action) {
  audit(AuditKind::allowed_action, std::move(action));
}

void AuthContext::audit(AuditKind kind, std::string action, std::string denial_reason) {
  authorizer_.service().audit({.kind = kind,
                               .user = user(),
                               .remote_address = identity_.credentials().remote_address,
                               .action = std::move(action),
                               .denial_reason = std::move(denial_reason)},
                              authorizer_.now());
}

}  // namespace graftd::auth
