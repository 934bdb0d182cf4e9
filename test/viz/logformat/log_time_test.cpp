#include "viz/logformat/log_time.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>

using namespace graftd::viz::foreign;

namespace {

constexpr std::int64_t log_now_us = 1'797'800'000'000'000;  // 2026-12-20T20:53:20Z

// "2026-12-18T21:17:37.350Z"
std::string time_text(std::int64_t us) {
  const std::time_t seconds = us / us_per_s;
  std::array<char, 32> text{};
  std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S.", std::gmtime(&seconds));
  const std::string ms = std::to_string(us / 1000 % 1000);
  return text.data() + std::string(3 - ms.size(), '0') + ms + "Z";
}

// What is read, and what is left.
std::string taken(std::string_view text) {
  const auto moment = take_time(text);
  return moment ? time_text(moment->us) + (moment->zoned ? " zoned" : "") +
                      (moment->is_coarse() ? " coarse" : "") + "|" + std::string(text)
                : "nothing|" + std::string(text);
}

}  // namespace

TEST_CASE("times are read with any number of digits, with a zone and without") {
  CHECK(taken("2026-12-18T21:18:06.912345678Z x") == "2026-12-18T21:18:06.912Z zoned| x");
  CHECK(taken("2026-12-18T21:18:06.9+0800") == "2026-12-18T13:18:06.900Z zoned|");
  CHECK(taken("2026-12-18T21:18:06-05:30 x") == "2026-12-19T02:48:06.000Z zoned coarse| x");
  CHECK(taken("2026-12-18 21:18:06.912345 W | x") == "2026-12-18T21:18:06.912Z| W | x");
  CHECK(taken("2018/05/24 14:01:12 [WARN]") == "2018-05-24T14:01:12.000Z coarse| [WARN]");
  CHECK(taken("2026-13-18T21:18:06Z") == "nothing|2026-13-18T21:18:06Z");
  CHECK(taken("2026-12-18T21:18") == "nothing|2026-12-18T21:18");
}

TEST_CASE("a time without a year is of the last year in which it was") {
  std::string_view text = "Dec 18 21:18:06 host";
  CHECK(time_text(take_yearless_time(text, log_now_us)->us) == "2026-12-18T21:18:06.000Z");
  text = "Dec 28 21:18:06 host";
  CHECK(time_text(take_yearless_time(text, log_now_us)->us) == "2025-12-28T21:18:06.000Z");
  text = "Feb 29  1:18:06 host";
  CHECK_FALSE(take_yearless_time(text, log_now_us));
  text = "Feb 29 01:18:06 host";
  CHECK(time_text(take_yearless_time(text, log_now_us)->us) == "2024-02-29T01:18:06.000Z");
}

TEST_CASE("durations are read as Go writes them") {
  CHECK(read_duration("1.600548937s") == 1'600'549);
  CHECK(read_duration("1m2.5s") == 62'500'000);
  CHECK(read_duration("350.2ms") == 350'200);
  CHECK(read_duration("12µs") == 12);
  CHECK(read_duration("0.25") == 250'000);
  CHECK_FALSE(read_duration(""));
  CHECK_FALSE(read_duration("soon"));
  CHECK_FALSE(read_duration("1e300h"));
}

TEST_CASE("a local time is put right by the time around it, and keeps its digits") {
  const Moment outer{.us = 1'000'000'000'000, .unit_us = 1, .zoned = true};
  const Moment local{.us = outer.us - 7 * 3600 * us_per_s - 1500, .unit_us = 1};
  CHECK(reconcile(local, outer)->us == outer.us - 1500);
  CHECK(reconcile(local, outer)->zoned);
  const Moment zoned{.us = outer.us - 3 * us_per_s, .unit_us = 1, .zoned = true};
  CHECK(reconcile(zoned, outer)->us == zoned.us);
  CHECK(reconcile(std::nullopt, outer)->us == outer.us);
  const Moment coarse{.us = outer.us, .unit_us = us_per_s};
  CHECK_FALSE(reconcile(coarse, Moment{.us = outer.us + 1234, .zoned = true})->is_coarse());
}
