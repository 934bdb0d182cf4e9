#pragma once

#include "core/base/types.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace graftd::auth {

class AuthContext;

// The long-lived requests of one thread, such as watches, which outlast the decision that allowed
// them. Not thread-safe.
class OpenStreams {
 public:
  // How often, by the wall clock, open streams count as a use of their login tokens. A short
  // login TTL shortens the interval.
  static constexpr Duration scan_interval = std::chrono::minutes(10);

  // Holds only a weak reference to the context, which therefore needs no removal.
  void add(const std::shared_ptr<AuthContext>& auth_context);
  // Makes reauthorize() run `callback` for as long as the caller keeps the result.
  [[nodiscard]] std::shared_ptr<void> subscribe(std::function<void()> callback);
  // Checks every stream against the current auth state, and runs the on_access_revoked() callback
  // of each one that is denied. Call it after each change of the auth state.
  void reauthorize();
  // Records a use of each stream's token, unless that has been done recently.
  void record_token_uses(WallInstant now, Duration login_ttl);

 private:
  std::vector<std::weak_ptr<std::function<void()>>> subscribers_;
  std::vector<std::weak_ptr<AuthContext>> streams_;
  // The size of streams_ after expired entries were last removed.
  std::size_t streams_after_prune_ = 0;
  WallInstant scanned_at_{};
};

}  // namespace graftd::auth
