#include "net/http/rejection_log.hpp"

#include <fmt/format.h>

#include <utility>

namespace graftd::http {

void RejectionLog::add(const std::string& reason, const Logger& logger, Clock::time_point now) {
  std::uint64_t suppressed = 0;
  {
    const std::lock_guard lock(mutex_);
    ++count_;
    if (has_logged_ && now - logged_at_ < log_interval) {
      ++suppressed_;
      return;
    }
    has_logged_ = true;
    logged_at_ = now;
    suppressed = std::exchange(suppressed_, 0);
  }
  if (logger) {
    logger(fmt::format(
        "rejected an HTTP client: {}{}",
        reason,
        suppressed == 0 ? "" : fmt::format("; {} more since the last report", suppressed)));
  }
}

std::uint64_t RejectionLog::count() const {
  const std::lock_guard lock(mutex_);
  return count_;
}

}  // namespace graftd::http
