#include "viz/logformat/log_time.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>

// Tests the parsing of timestamps and durations in log lines.

using namespace graftd::viz::logformat;

namespace {

constexpr std::int64_t log_now_us = 1'797'800'000'000'000;  // 2026-12-20T20:53:20Z

// Formats `us` like "2026-12-18T21:17:37.350Z".
std::string time_text(std::int64_t us) {
  const std::time_t seconds = us / us_per_s;
  std::array<char, 32> text{};
  std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S.", std::gmtime(&seconds));
  const std::string ms = std::to_string(us / 1000 % 1000);
  return text.data() + std::string(3 - ms.size(), '0') + ms + "Z";
}

// Parses a leading timestamp and returns "TIME[ zoned][ coarse]|REST", or "nothing|REST" on
// failure.
std::string describe_parsed_time(std::string_view text) {
  const auto parsed = consume_time(text);
  return parsed ? time_text(parsed->us) + (parsed->has_zone ? " zoned" : "") +
                      (parsed->is_coarse() ? " coarse" : "") + "|" + std::string(text)
                : "nothing|" + std::string(text);
}

}  // namespace

TEST_CASE("timestamps are parsed with any precision, with or without a time zone") {
  CHECK(describe_parsed_time("2026-12-18T21:18:06.912345678Z x") ==
        "2026-12-18T21:18:06.912Z zoned| x");
  CHECK(describe_parsed_time("2026-12-18T21:18:06.9+0800") == "2026-12-18T13:18:06.900Z zoned|");
  CHECK(describe_parsed_time("2026-12-18T21:18:06-05:30 x") ==
        "2026-12-19T02:48:06.000Z zoned coarse| x");
  CHECK(describe_parsed_time("2026-12-18 21:18:06.912345 W | x") ==
        "2026-12-18T21:18:06.912Z| W | x");
  CHECK(describe_parsed_time("2018/05/24 14:01:12 [WARN]") ==
        "2018-05-24T14:01:12.000Z coarse| [WARN]");
  CHECK(describe_parsed_time("2026-13-18T21:18:06Z") == "nothing|2026-13-18T21:18:06Z");
  CHECK(describe_parsed_time("2026-12-18T21:18") == "nothing|2026-12-18T21:18");
}

TEST_CASE("a timestamp without a year gets the most recent year in which that date occurred") {
  std::string_view text = "Dec 18 21:18:06 host";
  CHECK(time_text(consume_yearless_time(text, log_now_us)->us) == "2026-12-18T21:18:06.000Z");
  text = "Dec 28 21:18:06 host";
  CHECK(time_text(consume_yearless_time(text, log_now_us)->us) == "2025-12-28T21:18:06.000Z");
  text = "Feb 29  1:18:06 host";
  CHECK_FALSE(consume_yearless_time(text, log_now_us));
  text = "Feb 29 01:18:06 host";
  CHECK(time_text(consume_yearless_time(text, log_now_us)->us) == "2024-02-29T01:18:06.000Z");
}

TEST_CASE("durations are parsed in Go's format") {
  CHECK(parse_duration_us("1.600548937s") == 1'600'549);
  CHECK(parse_duration_us("1m2.5s") == 62'500'000);
  CHECK(parse_duration_us("350.2ms") == 350'200);
  CHECK(parse_duration_us("12µs") == 12);
  CHECK(parse_duration_us("0.25") == 250'000);
  CHECK_FALSE(parse_duration_us(""));
  CHECK_FALSE(parse_duration_us("soon"));
  CHECK_FALSE(parse_duration_us("1e300h"));
}

TEST_CASE("a local time takes its zone from the envelope's timestamp and keeps its precision") {
  const LogTime outer{.us = 1'000'000'000'000, .resolution_us = 1, .has_zone = true};
  const LogTime local{.us = outer.us - 7 * 3600 * us_per_s - 1500, .resolution_us = 1};
  CHECK(reconcile_times(local, outer)->us == outer.us - 1500);
  CHECK(reconcile_times(local, outer)->has_zone);
  const LogTime zoned{.us = outer.us - 3 * us_per_s, .resolution_us = 1, .has_zone = true};
  CHECK(reconcile_times(zoned, outer)->us == zoned.us);
  CHECK(reconcile_times(std::nullopt, outer)->us == outer.us);
  const LogTime coarse{.us = outer.us, .resolution_us = us_per_s};
  CHECK_FALSE(
      reconcile_times(coarse, LogTime{.us = outer.us + 1234, .has_zone = true})->is_coarse());
}
