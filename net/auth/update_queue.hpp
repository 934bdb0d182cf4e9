#pragma once

#include "net/auth/callbacks.hpp"

#include <deque>
#include <functional>

namespace graftd::auth {

// Runs one thread's updates of the auth state one at a time. Concurrent updates would conflict,
// since each replaces the whole state. Not thread-safe.
class UpdateQueue {
 public:
  // An update must call `on_finished` exactly once.
  using Update = std::function<void(std::function<void()> on_finished)>;

  // `callbacks` must outlive this object.
  explicit UpdateQueue(const Callbacks& callbacks) : callbacks_(callbacks) {}

  // Runs `update` once all earlier ones have finished, which may be before this call returns.
  void run_in_turn(Update update);

 private:
  void start_next();

  const Callbacks& callbacks_;
  std::deque<Update> updates_;  // The first one is running. Their requests count toward the budget.
};

}  // namespace graftd::auth
