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

  // Returns the most CPU time that the loop's thread used during one of those pauses. It can be
  // overestimated by probe_interval, but does not grow when other processes take the CPU.
  Clock::duration longest_recent_work() const;

  // Returns the sum of the pauses in which the loop's thread did not run at all, because it was
  // stopped, throttled or waiting for a CPU. Pauses of a few milliseconds do not count.
  Clock::duration starved_time() const { return starved_time_; }

 private:
  struct Pause {
    Clock::duration length{};
    Clock::duration work{};  // The part of `length` in which the thread ran.
  };

  Pause pending_pause() const;
  void schedule_probe();
  void record_probe();

  boost::asio::steady_timer timer_;
  // The maxima in each period of ten seconds, the current period first.
  std::array<Pause, 7> longest_{};
  Clock::time_point period_end_{};
  Clock::duration starved_time_{};
  Clock::duration cpu_time_{};  // Of the thread, at the previous probe.
};

}  // namespace graftd::net
