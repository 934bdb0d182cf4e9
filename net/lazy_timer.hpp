#pragma once

#include "core/types.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>

namespace graftd::net {

// A timer that costs nothing to put off, as each message of a leader does: the kernel's timer is
// left as it is, and set anew when it comes too early. For the loop's thread.
class LazyTimer {
 public:
  LazyTimer(boost::asio::io_context& loop, std::function<void()> on_expiry);

  // It rings once, at the time that was set last.
  void set(Instant deadline);

 private:
  void arm();

  boost::asio::steady_timer timer_;
  std::function<void()> on_expiry_;
  Instant deadline_;
  Instant armed_deadline_ = Instant::max();
};

}  // namespace graftd::net
