#include "net/auth/token_extender.hpp"

#include <algorithm>
#include <memory>

namespace graftd::auth {

namespace {

// Each extension is a replicated write, so it must gain an hour or a third of the `ttl`.
bool is_worth_extending(const AccessToken& token, WallInstant new_expiry, Duration ttl) {
  return token.from_login &&
         token.is_expired(new_expiry - std::min<Duration>(ttl / 3, std::chrono::hours(1)));
}

}  // namespace

// An expired token must stay expired, even on a member whose clock is behind.
void TokenExtender::record_use(const std::string& id, const AccessToken& token, WallInstant now) {
  const WallInstant new_expiry =
      token.is_expired(now) ? now - std::chrono::days(1) : now + service_.login_ttl();
  if (is_worth_extending(token, new_expiry, service_.login_ttl())) {
    WallInstant& pending = pending_extensions_[id];
    pending = std::max(pending, new_expiry);
    start_extension();
  }
}

void TokenExtender::start_extension() {
  if (pending_extensions_.empty() || is_extending_ || callbacks_.now() < next_extension_at_) {
    return;
  }
  is_extending_ = true;
  next_extension_at_ = callbacks_.now() + extension_interval;
  sync_.refresh(callbacks_.now() + StateSync::refresh_timeout,
                [this](const AuthOutcome& refreshed) {
                  is_extending_ = false;
                  if (refreshed) {
                    write_extensions();
                  }
                });
}

// The outcome of the write is not needed: the next attempt finds out which extensions remain.
void TokenExtender::write_extensions() {
  const std::shared_ptr<const ActiveAuthState> before = service_.current_state();
  std::erase_if(pending_extensions_, [&](const auto& entry) {
    const auto token = before->state.tokens.find(entry.first);
    return token == before->state.tokens.end() ||
           !is_worth_extending(token->second, entry.second, service_.login_ttl());
  });
  if (pending_extensions_.empty()) {
    return;
  }
  AuthState after = before->state;
  for (const auto& [id, new_expiry] : pending_extensions_) {
    after.tokens.at(id).expires_at = new_expiry;
  }
  is_extending_ = true;
  sync_.write(*before,
              after,
              callbacks_.now() + StateSync::refresh_timeout,
              [this](const replica::ClientResponse&) { is_extending_ = false; });
}

}  // namespace graftd::auth
