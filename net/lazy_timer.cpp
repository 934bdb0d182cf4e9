#include "net/lazy_timer.hpp"

#include <chrono>
#include <utility>

namespace graftd {

Alarm::Alarm(boost::asio::io_context& loop, std::function<void()> ring)
    : timer_(loop), ring_(std::move(ring)) {}

void Alarm::set(Instant at) {
  due_ = at;
  if (due_ < awaited_) {
    wait();
  }
}

void Alarm::wait() {
  awaited_ = due_;
  timer_.expires_at(std::chrono::steady_clock::time_point(due_.time_since_epoch()));
  timer_.async_wait([this, at = due_](boost::system::error_code error) {
    if (error || at != awaited_) {  // its time may have come just before it was cancelled
      return;
    }
    awaited_ = Instant::max();
    due_ > at ? set(due_) : ring_();
  });
}

}  // namespace graftd
