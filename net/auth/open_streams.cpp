#include "net/auth/open_streams.hpp"

#include "net/auth/auth_context.hpp"

#include <algorithm>
#include <utility>

namespace graftd::auth {

void OpenStreams::add(const std::shared_ptr<AuthContext>& auth_context) {
  // Pruning only when the list has doubled keeps the amortized cost constant.
  if (streams_.size() > 2 * streams_after_prune_) {
    std::erase_if(streams_, [](const auto& stream) { return stream.expired(); });
    streams_after_prune_ = streams_.size();
  }
  streams_.push_back(auth_context);
}

std::shared_ptr<void> OpenStreams::subscribe(std::function<void()> callback) {
  std::erase_if(subscribers_, [](const auto& subscriber) { return subscriber.expired(); });
  auto subscription = std::make_shared<std::function<void()>>(std::move(callback));
  subscribers_.push_back(subscription);
  return subscription;
}

void OpenStreams::reauthorize() {
  for (const std::weak_ptr<AuthContext>& stream : std::vector(streams_)) {
    if (const std::shared_ptr<AuthContext> auth_context = stream.lock()) {
      auth_context->reauthorize();
    }
  }
  for (const auto& subscriber : std::vector(subscribers_)) {
    if (const auto callback = subscriber.lock()) {
      (*callback)();
    }
  }
}

void OpenStreams::record_token_uses(WallInstant now, Duration login_ttl) {
  if (std::chrono::abs(now - scanned_at_) < std::min(scan_interval, login_ttl / 4)) {
    return;
  }
  scanned_at_ = now;
  for (const std::weak_ptr<AuthContext>& stream : streams_) {
    if (const std::shared_ptr<AuthContext> auth_context = stream.lock()) {
      auth_context->identity().record_token_use(now);
    }
  }
}

}  // namespace graftd::auth
