#pragma once

#include "core/types.hpp"

#include <chrono>

namespace graftd::net {

// Reads the monotonic clock.
inline Instant instant_now() {
  return Instant(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

// Reads the monotonic clock and the wall clock.
inline Timestamps timestamps_now() {
  using std::chrono::duration_cast, std::chrono::system_clock;
  return {instant_now(),
          WallInstant(duration_cast<Duration>(system_clock::now().time_since_epoch()))};
}

}  // namespace graftd::net
