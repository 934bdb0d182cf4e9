#include "net/loop/pause_monitor.hpp"

#include <algorithm>
#include <ctime>

namespace graftd::net {

namespace {

std::chrono::nanoseconds thread_cpu_time() {
  timespec cpu{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
  return std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec);
}

}  // namespace

// The pending probe counts too, since the caller may run directly after a pause.
PauseMonitor::Clock::duration PauseMonitor::longest_recent_pause() const {
  return std::max(std::ranges::max(longest_, {}, &Pause::length).length, pending_pause().length);
}

PauseMonitor::Clock::duration PauseMonitor::longest_recent_work() const {
  return std::max(std::ranges::max(longest_, {}, &Pause::work).work, pending_pause().work);
}

PauseMonitor::Pause PauseMonitor::pending_pause() const {
  const Clock::duration length = Clock::now() - timer_.expiry();
  return {.length = length, .work = std::min(length, thread_cpu_time() - cpu_time_)};
}

void PauseMonitor::schedule_probe() {
  cpu_time_ = thread_cpu_time();
  timer_.expires_after(probe_interval);
  timer_.async_wait([this](boost::system::error_code error) {
    if (!error) {
      record_probe();
      schedule_probe();
    }
  });
}

void PauseMonitor::record_probe() {
  constexpr std::chrono::milliseconds starvation_min{10};
  const Pause pause = pending_pause();
  if (const Clock::duration starved = pause.length - pause.work; starved >= starvation_min) {
    starved_time_ += starved;
  }
  if (const Clock::time_point now = Clock::now(); now >= period_end_) {
    std::shift_right(longest_.begin(), longest_.end(), 1);
    longest_.front() = {};
    period_end_ = now + std::chrono::seconds(10);
  }
  Pause& longest = longest_.front();
  longest = {std::max(longest.length, pause.length), std::max(longest.work, pause.work)};
}

}  // namespace graftd::net
