#include "net/auth/auth_service.hpp"

#include <algorithm>
#include <utility>

namespace graftd::auth {

namespace {

bool is_superseded(const ActiveAuthState& active, AuthSource source, Revision revision) {
  return active.source == AuthSource::cluster
             ? source != active.source || revision <= active.revision
             : source < active.source;
}

std::shared_ptr<const UserPermissions> compute_permissions(const AuthState& state) {
  const auto permissions = std::make_shared<UserPermissions>();
  for (const auto& [name, user] : state.users) {
    permissions->emplace(name, effective_permissions(state, user));
  }
  return permissions;
}

}  // namespace

const Permissions* ActiveAuthState::permissions_of(std::string_view user) const {
  const auto found = permissions->find(user);
  return found != permissions->end() ? &found->second : nullptr;
}

net::Trust ActiveAuthState::trust_of(std::string_view user) const {
  if (!state.auth_enabled) {
    return net::Trust::user;
  }
  const Permissions* found = permissions_of(user);
  if (found == nullptr) {
    return net::Trust::anonymous;
  }
  return found->admin ? net::Trust::admin : net::Trust::user;
}

net::Trust ActiveAuthState::trust_of(const net::PeerIdentity& certificate) const {
  return certificate.is_member ? net::Trust::admin : trust_of(certificate.name);
}

AuthService::AuthService(AccessPolicy policy, std::function<void(const AuditRecord&)> audit_sink)
    : policy_(policy), audit_log_(std::move(audit_sink)) {}

void AuthService::identify(net::ClientAccount& account,
                           const net::PeerIdentity& certificate) const {
  if (accepts_name_in(certificate)) {
    account.identify(certificate.name, current_state()->trust_of(certificate));
  } else if (!is_auth_enabled_) {
    account.identify("", net::Trust::user);
  }
}

void AuthService::update_state(AuthSource source, const kv::AuthRecord& record) {
  const std::shared_ptr<const ActiveAuthState> previous = current_state();
  if (is_superseded(*previous, source, record.revision)) {
    return;
  }
  const Revision revision = source == AuthSource::cluster ? record.revision : Revision{};
  ActiveAuthState next{
      .source = source,
      .revision = revision,
      .state = record.revision == Revision{} ? AuthState{} : decode_auth_state(record.bytes),
      .permissions = previous->permissions};
  if (next.state.users != previous->state.users || next.state.roles != previous->state.roles) {
    next.permissions = compute_permissions(next.state);
  }
  {
    const std::lock_guard lock(mutex_);
    if (is_superseded(*current_state_, source, record.revision)) {
      return;
    }
    std::erase_if(logins_,
                  [&](const auto& entry) { return !next.state.users.contains(entry.first); });
    is_auth_enabled_ = next.state.auth_enabled;
    current_state_ = std::make_shared<ActiveAuthState>(std::move(next));
    ++generation_;
  }
  on_change_();
}

std::shared_ptr<const ActiveAuthState> AuthService::current_state() const {
  const std::lock_guard lock(mutex_);
  return current_state_;
}

void AuthService::on_tick() {
  audit_log_.flush();
  if (is_auth_enabled_) {
    on_tick_();
  }
}

std::string AuthService::shared_login_token(const std::string& user) const {
  const std::lock_guard lock(mutex_);
  const auto found = logins_.find(user);
  return found == logins_.end() ? "" : found->second.shared_token;
}

void AuthService::set_shared_login_token(const std::string& user, std::string bearer_token) {
  const std::lock_guard lock(mutex_);
  logins_[user].shared_token = std::move(bearer_token);
}

bool AuthService::try_count_new_login(const std::string& user, Instant now) {
  const std::lock_guard lock(mutex_);
  Instant& restored_at = logins_[user].burst_restored_at;
  const Instant next = std::max(restored_at, now) + new_login_interval;
  if (next - now > new_login_burst * new_login_interval) {
    return false;
  }
  restored_at = next;
  return true;
}

}  // namespace graftd::auth
