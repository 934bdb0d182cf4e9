#pragma once

#include "core/types.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>

namespace graftd {

// A timer that costs nothing to put off, as each message of a leader does: the kernel's timer is
// left as it is, and set anew when it comes too early. For the loop's thread.
class Alarm {
 public:
  Alarm(boost::asio::io_context& loop, std::function<void()> ring);

  // It rings once, at the time that was set last.
  void set(Instant at);

 private:
  void wait();

  boost::asio::steady_timer timer_;
  std::function<void()> ring_;
  Instant due_;
  Instant awaited_ = Instant::max();
};

}  // namespace graftd
