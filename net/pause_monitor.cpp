#include "net/pause_monitor.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

namespace graftd::net {

PauseMonitor::Clock::duration PauseMonitor::longest_recent_pause() const {
  // The pending probe counts too, since the caller may run directly after a pause.
  return std::max(std::ranges::max(longest_), Clock::now() - timer_.expiry());
}

void PauseMonitor::schedule_probe() {
  timer_.expires_after(probe_interval);
  timer_.async_wait([this](boost::system::error_code error) {
    if (!error) {
      const Clock::time_point now = Clock::now();
      record(now - timer_.expiry(), now);
      schedule_probe();
    }
  });
}

void PauseMonitor::record(Clock::duration pause, Clock::time_point now) {
  constexpr std::chrono::milliseconds starvation_min{10};
  timespec cpu{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
  const Clock::duration cpu_time =
      std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec);
  if (const Clock::duration starved = pause - (cpu_time - std::exchange(cpu_time_, cpu_time));
      starved >= starvation_min) {
    starved_time_ += starved;
  }
  if (now >= period_end_) {
    std::shift_right(longest_.begin(), longest_.end(), 1);
    longest_.front() = {};
    period_end_ = now + std::chrono::seconds(10);
  }
  longest_.front() = std::max(longest_.front(), pause);
}

}  // namespace graftd::net
