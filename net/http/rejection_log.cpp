#include "net/http/rejection_log.hpp"

#include <utility>

namespace graftd {

void Refusals::add(const std::string& why, const Say& say, Clock::time_point now) {
  std::uint64_t others = 0;
  {
    const std::lock_guard lock(mutex_);
    ++count_;
    if (told_ && now - told_at_ < told_every) {
      ++since_;
      return;
    }
    told_ = true;
    told_at_ = now;
    others = std::exchange(since_, 0);
  }
  if (say) {
    say("an HTTP client was refused: " + why +
        (others == 0 ? "" : "; " + std::to_string(others) + " more since the last report"));
  }
}

std::uint64_t Refusals::count() const {
  const std::lock_guard lock(mutex_);
  return count_;
}

}  // namespace graftd
