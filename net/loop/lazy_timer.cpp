#include "net/loop/lazy_timer.hpp"

#include <chrono>
#include <utility>

namespace graftd::net {

LazyTimer::LazyTimer(boost::asio::io_context& loop, std::function<void()> on_expiry)
    : timer_(loop), on_expiry_(std::move(on_expiry)) {}

void LazyTimer::set(Instant deadline) {
  deadline_ = deadline;
  if (deadline_ < armed_deadline_) {
    arm();
  }
}

void LazyTimer::arm() {
  armed_deadline_ = deadline_;
  timer_.expires_at(std::chrono::steady_clock::time_point(deadline_.time_since_epoch()));
  timer_.async_wait([this, deadline = deadline_](boost::system::error_code error) {
    // The deadlines differ if this wait completed just before arm() canceled it.
    if (error || deadline != armed_deadline_) {
      return;
    }
    armed_deadline_ = Instant::max();
    if (deadline_ > deadline) {
      set(deadline_);
    } else {
      on_expiry_();
    }
  });
}

}  // namespace graftd::net
