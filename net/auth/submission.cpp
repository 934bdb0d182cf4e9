#include "net/auth/submission.hpp"

#include "core/cluster/entry.hpp"
#include "core/replica/requests/request_traits.hpp"
#include "net/auth/audit_text.hpp"

#include <algorithm>
#include <string>

namespace graftd::auth {

namespace {

// The time that a request gets after a change of the users, if its client waits that long.
constexpr Duration resubmit_timeout = std::chrono::seconds(5);

bool involves_leader(const kv::Request& request) {
  const replica::Route route = replica::traits_of(request).route;
  return route == replica::Route::read_index || route == replica::Route::leader;
}

}  // namespace

void Submission::authorize() && {
  AuthContext& context = *context_;
  Authorizer& authorizer = context.authorizer();
  // Read the revision first: another thread may install a newer auth state at any time, and the
  // guard must not claim a newer revision than the one that allowed the request.
  auth_revision_ = authorizer.current_state().revision;
  KeyAccess access = key_access_of(request_);
  if (AuthResult error = context.authorize_keys(access)) {
    if (involves_leader(request_) && context.claim_refresh_before_denial(*error)) {
      return authorizer.state_sync().try_refresh(
          context.identity().requester(),
          [self = std::move(*this)](const AuthResult& /*failure*/) mutable {
            std::move(self).authorize();
          });
    }
    return authorizer.post_error(context.audit_denial(*std::move(error)), std::move(done_));
  }
  if (context.audits_allowed_requests()) {
    if (const std::string action = describe_admin_action(request_); !action.empty()) {
      context.audit_allowed(action);
    }
  }
  std::move(*this).forward(std::move(access));
}

kv::AuthGuard Submission::make_guard(const KeyAccess& access) const {
  kv::AuthGuard guard{.auth_revision = auth_revision_};
  const std::string& user = context_->user();
  if (!user.empty() &&
      (access.grants_lease || access.opens_session ||
       replica::traits_of(request_).session != nullptr) &&
      context_->key_restrictions() != nullptr) {
    guard.owner = {digest_of(user).value | 1U};
  }
  if (const Permissions* permissions =
          access.leases.empty() ? nullptr : context_->key_restrictions()) {
    guard.lease_key_ranges.emplace();
    for (const KeyGrant& grant : permissions->grants) {
      if (access.inspects_leases ? grant.read : grant.write) {
        guard.lease_key_ranges->push_back(grant.range);
      }
    }
  }
  return guard;
}

// The request is copied, because it must be sent again if its guard turns out to be stale.
void Submission::forward(KeyAccess access) && {
  AuthContext& context = *context_;
  RequestOrigin origin = origin_;
  if (!context.is_member_request()) {
    origin.guard = make_guard(access);
  }
  origin.client = context.meter().record().client;
  if (!access.write_ranges.empty() || !access.leases.empty()) {
    origin.author = origin.client;
  }
  context.meter().on_submitted();
  kv::Request request = request_;
  const Instant deadline = deadline_;
  context.authorizer().callbacks_.send_to_replica(
      std::move(request),
      deadline,
      std::move(origin),
      [self = std::move(*this),
       access = std::move(access)](const replica::ClientResponse& response) mutable {
        std::move(self).on_response(access, response);
      });
}

void Submission::on_response(const KeyAccess& access, const replica::ClientResponse& response) && {
  AuthContext& context = *context_;
  const auto* rejection = std::get_if<kv::Error>(&response.body);
  context.meter().on_answered(response.stages);
  context.meter().record().leases += access.grants_lease && rejection == nullptr ? 1 : 0;
  if (rejection != nullptr && rejection->code == kv::ErrorCode::auth_changed) {
    // A request that is part of a burst may have waited for its turn beyond its first deadline.
    const Instant now = context.authorizer().now();
    deadline_ = std::max(deadline_, std::min(origin_.client_deadline, now + resubmit_timeout));
    if (now < deadline_) {
      return std::move(*this).resubmit();
    }
  }
  if (rejection != nullptr && rejection->code == kv::ErrorCode::forbidden) {
    // The replica denied the request, so it has not been audited yet. If the leader has
    // forwarded the error, it no longer tells its reason from its advice.
    context.audit_denial(kv::forbidden_lease_error());
  }
  // A watch can wait for a long time, so check that the user may still read its keys.
  const bool is_watch = std::holds_alternative<kv::WatchRequest>(request_);
  if (const AuthResult error = is_watch ? context.authorize_keys(access) : std::nullopt) {
    replica::ClientResponse denial = response;
    denial.body = context.audit_denial(*error);
    return done_(denial);
  }
  done_(response);
}

// A client whose token was not recognized is identified again, because the new auth state may be
// the first that contains the token.
void Submission::resubmit() && {
  const std::shared_ptr<AuthContext> context = context_;
  const Instant deadline = deadline_;
  const bool has_newer_state = context->authorizer().current_state().revision > auth_revision_;
  AuthCallback next = [self = std::move(*this)](const AuthResult& error) mutable {
    if (error) {
      self.done_({.body = *error});
    } else {
      std::move(self).authorize();
    }
  };
  auto identify = [context, next = std::move(next)](const AuthResult& failure) {
    const bool is_unidentified = context->identity().has_token() && context->user().empty();
    if (is_unidentified && !failure) {
      context->finish_authentication(next);
    } else {
      next(failure);
    }
  };
  if (has_newer_state) {
    identify(std::nullopt);
  } else {
    context->authorizer().state_sync().refresh(deadline, std::move(identify));
  }
}

}  // namespace graftd::auth
