#pragma once

#include "core/types.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

namespace graftd::http {

// Says that clients are refused: at once, and then not more than once in a while with the number
// since. Thousands may be refused in a second, and a log that is full of it hides all else. Any
// thread may call it.
class RejectionLog {
 public:
  using Clock = std::chrono::steady_clock;
  using Logger = std::function<void(const std::string& message)>;

  static constexpr Duration log_interval = std::chrono::minutes(1);

  // `why` is a sentence without its end.
  void add(const std::string& reason, const Logger& logger, Clock::time_point now = Clock::now());

  // Since the start.
  std::uint64_t count() const;

 private:
  mutable std::mutex mutex_;
  std::uint64_t count_ = 0;
  bool has_logged_ = false;
  Clock::time_point logged_at_;
  std::uint64_t suppressed_ = 0;
};

}  // namespace graftd::http
