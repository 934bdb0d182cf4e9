#include "net/loop/lazy_timer.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <vector>

// Tests LazyTimer against the real clock.

using namespace graftd::net;

namespace graftd::test {

namespace {

Instant from_now(Duration delay) {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return Instant(std::chrono::duration_cast<Duration>(now)) + delay;
}

}  // namespace

TEST_CASE("a LazyTimer fires once at the most recently set deadline, whether later or earlier") {
  boost::asio::io_context loop;
  std::vector<Instant> fired;
  LazyTimer timer(loop, [&] { fired.push_back(from_now({})); });
  for (const Duration first_delay : {Duration(0), Duration(std::chrono::hours(1))}) {
    fired.clear();
    timer.set(from_now(first_delay));
    const Instant due = from_now(std::chrono::milliseconds(5));
    timer.set(due);
    loop.restart();
    loop.run_for(std::chrono::seconds(10));
    REQUIRE(fired.size() == 1);
    CHECK(fired.front() >= due);
  }
}

TEST_CASE("a LazyTimer fires again if its callback sets the same deadline") {
  boost::asio::io_context loop;
  const Instant due = from_now({});
  int fired = 0;
  LazyTimer timer(loop, [&] { timer.set(++fired < 2 ? due : Instant::max()); });
  timer.set(due);
  loop.run();
  CHECK(fired == 2);
}

}  // namespace graftd::test
