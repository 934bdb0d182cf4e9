#include "net/loop/pause_monitor.hpp"

#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <ctime>
#include <thread>

namespace graftd::net {
namespace {

TEST_CASE("a handler that blocks the event loop is reported as a pause, also later") {
  constexpr std::chrono::milliseconds blocked{300};
  boost::asio::io_context loop;
  const PauseMonitor monitor(loop);
  boost::asio::post(loop, [blocked] { std::this_thread::sleep_for(blocked); });
  loop.run_one();
  CHECK(monitor.longest_recent_pause() >= blocked - PauseMonitor::probe_interval);
  loop.run_one();
  loop.run_one();
  CHECK(monitor.longest_recent_pause() >= blocked - PauseMonitor::probe_interval);
  CHECK(monitor.longest_recent_work() < blocked / 2);
}

TEST_CASE("a computation on the loop's thread is reported as work, also later") {
  constexpr std::chrono::milliseconds work_min{100};
  boost::asio::io_context loop;
  const PauseMonitor monitor(loop);
  const std::clock_t end = std::clock() + CLOCKS_PER_SEC / 5;
  while (std::clock() < end) {
  }
  CHECK(monitor.longest_recent_work() >= work_min);
  loop.run_one();
  loop.run_one();
  CHECK(monitor.longest_recent_work() >= work_min);
}

}  // namespace
}  // namespace graftd::net
