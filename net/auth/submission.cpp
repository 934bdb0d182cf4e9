#include "net/auth/submission.hpp"

#include "core/base/ensure.hpp"
#include "core/cluster/entry.hpp"
#include "core/replica/requests/request_traits.hpp"
#include "net/auth/audit_text.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <variant>

namespace graftd::auth {

namespace {

// The time that a request gets after a change of the users, if its client waits that long.
constexpr Duration resubmit_timeout = std::chrono::seconds(5);

bool involves_leader(const kv::Request& request) {
  const replica::Route route = replica::traits_of(request).route;
  return route == replica::Route::read_index || route == replica::Route::leader;
}

}  // namespace

void Submission::start() {
  ensure(context_->is_authenticated(),
         "a client is authenticated before its requests are submitted");
  if (!exclude_empty_key(request_)) {
    return context_->authorizer().post_error(
        {kv::ErrorCode::bad_request, "a key must have at least one character"}, std::move(done_));
  }
  access_ = key_access_of(request_);
  authorize();
}

void Submission::authorize() {
  // Read the revision first: another thread may install a newer auth state at any time, and the
  // guard must not claim a newer revision than the one that allowed the request.
  auth_revision_ = context_->authorizer().current_state().revision;
  if (const AuthOutcome allowed = context_->require_key_access(access_); !allowed) {
    return on_denied(allowed.error());
  }
  if (context_->audits_allowed_requests()) {
    if (const std::string action = describe_admin_action(request_); !action.empty()) {
      context_->audit_allowed(action);
    }
  }
  send();
}

// The permission may be so new that this member has not applied it. If the read of the leader's
// auth state fails, the second check uses the old state and reports the denial.
void Submission::on_denied(const kv::Error& denial) {
  Authorizer& authorizer = context_->authorizer();
  if (involves_leader(request_) && context_->claim_refresh_before_denial(denial)) {
    return authorizer.state_sync().try_refresh(
        context_->identity().requester(),
        [self = shared_from_this()](const AuthOutcome& /*refreshed*/) { self->authorize(); });
  }
  authorizer.post_error(context_->audit_denial(denial), std::move(done_));
}

// The request is copied, because it must be sent again if its guard turns out to be stale.
void Submission::send() {
  RequestOrigin origin = origin_;
  if (!context_->is_member_request()) {
    origin.guard = make_guard();
  }
  origin.client = context_->meter().record().client;
  if (!access_.write_ranges.empty() || !access_.leases.empty()) {
    origin.author = origin.client;
  }
  context_->meter().on_submitted();
  send_to_replica_(kv::Request(request_),
                   deadline_,
                   std::move(origin),
                   [self = shared_from_this()](const replica::ClientResponse& response) {
                     self->on_response(response);
                   });
}

void Submission::on_response(const replica::ClientResponse& response) {
  const auto* rejection = std::get_if<kv::Error>(&response.body);
  context_->meter().on_answered(response.stages);
  if (rejection == nullptr) {
    if (access_.grants_lease) {
      ++context_->meter().record().leases;
    }
  } else if (rejection->code == kv::ErrorCode::auth_changed) {
    // A request that is part of a burst may have waited for its turn beyond its first deadline.
    const Instant now = context_->authorizer().now();
    deadline_ = std::max(deadline_, std::min(origin_.client_deadline, now + resubmit_timeout));
    if (now < deadline_) {
      return retry();
    }
  } else if (rejection->code == kv::ErrorCode::forbidden) {
    // The replica denied the request, so it has not been audited yet. If the leader has
    // forwarded the error, it no longer tells its reason from its advice.
    context_->audit_denial(kv::forbidden_lease_error());
  }
  respond(response);
}

// The same auth state would produce the same stale guard, so the next round needs a newer one.
void Submission::retry() {
  Authorizer& authorizer = context_->authorizer();
  if (authorizer.current_state().revision > auth_revision_) {
    return reauthenticate();
  }
  authorizer.state_sync().refresh(deadline_,
                                  [self = shared_from_this()](const AuthOutcome& refreshed) {
                                    if (!refreshed) {
                                      return self->done_({.body = refreshed.error()});
                                    }
                                    self->reauthenticate();
                                  });
}

void Submission::reauthenticate() {
  context_->authenticate_unknown_token([self = shared_from_this()](const AuthOutcome& allowed) {
    if (!allowed) {
      return self->done_({.body = allowed.error()});
    }
    self->authorize();
  });
}

// A watch can wait for a long time, during which its user may lose the permission to read its keys.
void Submission::respond(const replica::ClientResponse& response) {
  if (std::holds_alternative<kv::WatchRequest>(request_)) {
    if (const AuthOutcome allowed = context_->require_key_access(access_); !allowed) {
      replica::ClientResponse denial = response;
      denial.body = context_->audit_denial(allowed.error());
      return done_(denial);
    }
  }
  done_(response);
}

// If the request uses leases, the guard lists the key ranges that the user may access, because only
// the replica knows the keys of a lease.
kv::AuthGuard Submission::make_guard() const {
  kv::AuthGuard guard{.auth_revision = auth_revision_};
  const std::string& user = context_->user();
  const bool needs_owner = !user.empty() && (access_.grants_lease || access_.opens_session ||
                                             replica::traits_of(request_).session != nullptr);
  if (needs_owner && context_->key_restrictions() != nullptr) {
    guard.owner = {digest_of(user).value | 1U};
  }
  if (const Permissions* permissions =
          access_.leases.empty() ? nullptr : context_->key_restrictions()) {
    guard.lease_key_ranges.emplace();
    for (const KeyGrant& grant : permissions->grants) {
      if (access_.inspects_leases ? grant.read : grant.write) {
        guard.lease_key_ranges->push_back(grant.range);
      }
    }
  }
  return guard;
}

}  // namespace graftd::auth
