#include "cmd/node/log/rate_limiter.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

// Tests RateLimiter, which limits the log messages per topic.

using namespace graftd::nodelog;
using namespace graftd;

namespace {

using Lines = std::vector<std::string>;

struct LimiterFixture {
  Lines lines;
  RateLimiter limiter{[this](logging::Level, const logging::Message& message) {
    lines.push_back(logging::format_message(message));
  }};

  void log(const std::string& topic, const std::string& message, int second) {
    limiter.submit(topic, logging::Level::info, logging::Message{message}, at(second));
  }

  static Instant at(int second) { return Instant(std::chrono::seconds(1000 + second)); }
};

}  // namespace

TEST_CASE("a repeated message is logged once a minute, with the number suppressed") {
  LimiterFixture fixture;
  for (int second = 0; second < 59; ++second) {
    fixture.log("a", "it burns", second);
    fixture.limiter.on_tick(LimiterFixture::at(second));
  }
  CHECK(fixture.lines == Lines{"it burns"});
  fixture.limiter.on_tick(LimiterFixture::at(60));
  CHECK(fixture.lines == Lines{"it burns", "it burns suppressed=57"});
  fixture.limiter.on_tick(LimiterFixture::at(300));
  CHECK(fixture.lines.size() == 2);
}

TEST_CASE("a busy topic logs its first messages at once and its last message later") {
  LimiterFixture fixture;
  for (int i = 0; i < 16; ++i) {
    fixture.log("a", std::to_string(i), i);
  }
  fixture.log("b", "another topic", 16);
  CHECK(fixture.lines.size() == RateLimiter::messages_max + 1);
  CHECK(fixture.lines.back() == "another topic");
  fixture.limiter.on_tick(LimiterFixture::at(59));
  CHECK(fixture.lines.size() == RateLimiter::messages_max + 1);
  fixture.limiter.on_tick(LimiterFixture::at(60));
  CHECK(fixture.lines.back() == "15 delayed=45s suppressed=5");
}

TEST_CASE("flush logs the deferred message") {
  LimiterFixture fixture;
  for (int i = 0; i < 12; ++i) {
    fixture.log("a", std::to_string(i), 0);
  }
  fixture.limiter.flush();
  CHECK(fixture.lines.size() == RateLimiter::messages_max + 1);
  CHECK(fixture.lines.back() == "11 suppressed=1");
}

TEST_CASE("the rate limiter evicts the least recently used topic first") {
  LimiterFixture fixture;
  for (std::size_t i = 0; i <= RateLimiter::topics_max; ++i) {
    fixture.log(std::to_string(i), "x", static_cast<int>(i) / 10);
  }
  fixture.lines.clear();
  fixture.log("1", "x", 30);
  CHECK(fixture.lines.empty());
  fixture.log("0", "x", 30);
  CHECK(fixture.lines == Lines{"x"});
}
