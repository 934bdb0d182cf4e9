#include "net/lazy_timer.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <vector>

namespace graftd::test {

namespace {

Instant in(Duration time) {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return Instant(std::chrono::duration_cast<Duration>(now)) + time;
}

}  // namespace

TEST_CASE("an alarm rings once, at the time that was set last, be that later or sooner") {
  boost::asio::io_context loop;
  std::vector<Instant> rung;
  Alarm alarm(loop, [&] { rung.push_back(in({})); });
  for (const Duration first : {Duration(0), Duration(std::chrono::hours(1))}) {
    rung.clear();
    alarm.set(in(first));
    const Instant due = in(std::chrono::milliseconds(5));
    alarm.set(due);
    loop.restart();
    loop.run_for(std::chrono::seconds(10));
    REQUIRE(rung.size() == 1);
    CHECK(rung.front() >= due);
  }
}

TEST_CASE("an alarm that is set for the same time while it rings, rings again") {
  boost::asio::io_context loop;
  const Instant due = in({});
  int rung = 0;
  Alarm alarm(loop, [&] { alarm.set(++rung < 2 ? due : Instant::max()); });
  alarm.set(due);
  loop.run();
  CHECK(rung == 2);
}

}  // namespace graftd::test
