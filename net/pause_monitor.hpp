#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <array>
#include <chrono>

namespace graftd::net {

// Measures how long an event loop is unable to run a handler that is due, whether because another
// handler runs or because the process gets no CPU. A timer expires every probe_interval, and its
// delay is the pause, so a pause can be underestimated by that interval. Use the object only on the
// loop's thread.
class PauseMonitor {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr std::chrono::milliseconds probe_interval{50};

  // Starts measuring `loop`, which must outlive this object.
  explicit PauseMonitor(boost::asio::io_context& loop) : timer_(loop) { schedule_probe(); }

  // Returns the longest pause of the last 60 to 70 seconds.
  Clock::duration longest_recent_pause() const;

  // Returns the sum of the pauses in which the loop's thread did not run at all, because it was
  // stopped, throttled or waiting for a CPU. Pauses of a few milliseconds do not count.
  Clock::duration starved_time() const { return starved_time_; }

 private:
  void schedule_probe();
  void record(Clock::duration pause, Clock::time_point now);

  boost::asio::steady_timer timer_;
  // The longest pause in each period of ten seconds, the current period first.
  std::array<Clock::duration, 7> longest_{};
  Clock::time_point period_end_{};
  Clock::duration starved_time_{};
  Clock::duration cpu_time_{};  // Of the thread, at the previous probe.
};

}  // namespace graftd::net
