#pragma once

#include "core/base/types.hpp"

#include <chrono>

namespace graftd::net {

inline Instant to_instant(std::chrono::steady_clock::time_point time) {
  return Instant(std::chrono::duration_cast<Duration>(time.time_since_epoch()));
}

// Reads the monotonic clock.
inline Instant instant_now() { return to_instant(std::chrono::steady_clock::now()); }

// Reads the wall clock.
inline WallInstant wall_now() {
  return WallInstant(
      std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch()));
}

// Reads the monotonic clock and the wall clock.
inline Timestamps timestamps_now() { return {instant_now(), wall_now()}; }

}  // namespace graftd::net
