#pragma once

#include "net/auth/auth_context.hpp"
#include "net/service/watch_cursor.hpp"

#include <cstdint>
#include <map>
#include <optional>

namespace graftd::service {

// Checks the watches of one stream again when the users or roles have changed, or when its token
// may have expired. It checks one watch at a time, and completes a pass over all of them before it
// starts the next, so that frequent changes cannot keep it from any watch.
class WatchReauthorizer {
 public:
  using Watches = std::map<std::int64_t, WatchCursor>;

  // The outcome of check_next().
  struct Step {
    bool has_worked = false;
    WatchCursor* denied = nullptr;  // The caller must end this watch with `denial`.
    std::optional<kv::Error> denial{};
    std::optional<Instant> next_at{};  // When there will be work, even if no user changes.
  };

  // `context` must outlive this object.
  explicit WatchReauthorizer(auth::AuthContext& context);

  Step check_next(Watches& watches);

 private:
  // Returns the next watch of the current pass, or the end if it was removed.
  Watches::iterator advance_pass(Watches& watches);
  Step check(Watches& watches, Watches::iterator watch);

  auth::AuthContext& context_;
  Revision auth_revision_;               // The revision that the latest pass checked.
  std::optional<std::int64_t> next_id_;  // Set during a pass.
  Instant token_check_at_;
};

}  // namespace graftd::service
