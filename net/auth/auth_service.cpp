#include "net/auth/auth_service.hpp"

#include <fmt/core.h>

#include <utility>

namespace graftd::auth {

net::Trust ActiveAuthState::trust_of(std::string_view user) const {
  if (!state.auth_enabled) {
    return net::Trust::user;
  }
  const auto found = permissions.find(user);
  if (found == permissions.end()) {
    return net::Trust::anonymous;
  }
  return found->second.admin ? net::Trust::admin : net::Trust::user;
}

net::Trust ActiveAuthState::trust_of(const net::PeerIdentity& certificate) const {
  return certificate.is_member ? net::Trust::admin : trust_of(certificate.name);
}

AuthService::AuthService(TlsMode tls_mode, std::function<void(const AuditRecord&)> audit_sink)
    : tls_mode_(tls_mode), audit_sink_(std::move(audit_sink)) {}

bool AuthService::identify(net::ClientAccount& account,
                           const net::PeerIdentity& certificate) const {
  const net::Trust trust = current_state()->trust_of(certificate);
  if (trust != net::Trust::anonymous) {
    account.identify(certificate.name, trust);
  }
  return trust != net::Trust::anonymous;
}

void AuthService::update_state(Revision revision, std::string_view encoded) {
  if (revision.value <= revision_) {
    return;
  }
  ActiveAuthState next{.revision = revision, .state = decode_auth_state(encoded)};
  for (const auto& [name, user] : next.state.users) {
    next.permissions.emplace(name, effective_permissions(next.state, user));
  }
  {
    const std::lock_guard lock(mutex_);
    if (revision.value <= revision_) {
      return;
    }
    is_auth_enabled_ = next.state.auth_enabled;
    current_state_ = std::make_shared<ActiveAuthState>(std::move(next));
    revision_ = revision.value;
  }
  on_change_();
}

std::shared_ptr<const ActiveAuthState> AuthService::current_state() const {
  const std::lock_guard lock(mutex_);
  return current_state_;
}

bool AuthService::submit_hash_job(HashPriority priority, std::function<void()> job) {
  return hash_worker_.submit(std::move(job),
                             priority == HashPriority::token ? net::Worker::Priority::high
                                                             : net::Worker::Priority::normal);
}

void AuthService::stop_hash_worker() { hash_worker_.stop(); }

void AuthService::audit(const AuditRecord& record, Instant now) {
  std::size_t previous_denials = 0;
  {
    const std::lock_guard lock(mutex_);
    if (now - audit_window_start_ >= std::chrono::seconds(1)) {
      audit_window_start_ = now;
      previous_denials = std::exchange(denials_in_window_, 0);
    }
    if (!record.allowed && ++denials_in_window_ > denials_per_second_max) {
      return;
    }
  }
  if (previous_denials > denials_per_second_max) {
    audit_sink_(
        {.action = fmt::format("{} more requests", previous_denials - denials_per_second_max),
         .denial_reason = "too many in one second to log individually"});
  }
  audit_sink_(record);
}

}  // namespace graftd::auth
