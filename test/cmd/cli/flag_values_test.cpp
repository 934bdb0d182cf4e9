#include "cmd/cli/parsing/flag_values.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "core/time/duration.hpp"

#include <doctest/doctest.h>

#include <vector>

// Tests the parsing of durations, addresses, lists and sizes in flag values.

namespace graftd::cli {
namespace {

std::string duration_error(const std::string& text) {
  try {
    parse_duration_flag("-x", text);
  } catch (const UsageError& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("a duration is one or more numbers with units") {
  struct Row {
    const char* text;
    std::int64_t us;
    const char* canonical;
  };

  const std::vector<Row> rows = {
      {"0", 0, "0s"},
      {"0s", 0, "0s"},
      {"500us", 500, "500us"},
      {"500µs", 500, "500us"},
      {"150ms", 150'000, "150ms"},
      {"1s", 1'000'000, "1s"},
      {"2m", 120'000'000, "2m"},
      {"1m30s", 90'000'000, "1m30s"},
      {"1h2m3s4ms5us", 3'723'004'005, "1h2m3.004005s"},
      {"1.5s", 1'500'000, "1.5s"},
      {".5s", 500'000, "500ms"},
      {"0.000001s", 1, "1us"},
      {"1.50ms", 1'500, "1.5ms"},
      {"90s", 90'000'000, "1m30s"},
      {"2000ns", 2, "2us"},
      {"9223372036854775us", 9'223'372'036'854'775, "2562047h47m16.854775s"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.text);
    const Duration duration = parse_duration_flag("-x", row.text);
    CHECK(duration.count() == row.us);
    CHECK(format_duration(duration) == row.canonical);
    CHECK(parse_duration_flag("-x", format_duration(duration)) == duration);
  }
}

TEST_CASE("a duration without a unit is rejected with a suggestion") {
  CHECK(duration_error("150") ==
        "-x: \"150\" has no unit; write 150ms for milliseconds, or 150s for seconds");
  CHECK(duration_error("2") == "-x: \"2\" has no unit; write 2s for seconds");
  CHECK(duration_error("1.5") == "-x: \"1.5\" has no unit; write 1.5s for seconds");
}

TEST_CASE("malformed and out-of-range durations are rejected") {
  const std::vector<std::pair<const char*, const char*>> rows = {
      {"", "is empty"},
      {"1s5", "has no unit"},
      {"1x", "has an unknown unit"},
      {"s", "is not a duration"},
      {".s", "is not a duration"},
      {"-1s", "is negative"},
      {"1s-1s", "is negative"},
      {" 1s", "is not a duration"},
      {"1 s", "has an unknown unit"},
      {"1s ", "is not a duration"},
      {"1.5us", "finer than a microsecond"},
      {"1500ns", "finer than a microsecond"},
      {"0.0000001s", "finer than a microsecond"},
      {"9223372036854776us", "is too long"},
      {"9223372036854775808us", "is too long"},
      {"9223372036.854775808s", "is too long"},
      {"99999999999999999999h", "is too long"},
      {"2562047789h", "is too long"},
      {"2562047788h60m", "is too long"},
  };
  for (const auto& row : rows) {
    const std::string text = row.first;
    const std::string expected_error = row.second;
    CAPTURE(text);
    CHECK(duration_error(text).find(expected_error) != std::string::npos);
  }
}

std::string address_error(const std::string& text) {
  try {
    parse_endpoints("-x", text, 11000);
  } catch (const UsageError& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("an address may be a bare port or an http URL") {
  CHECK(parse_address_flag("-x", "11001", 11000) == HostPort{"127.0.0.1", 11001});
  CHECK(parse_address_flag("-x", ":11001", 11000, "::") == HostPort{"::", 11001});
  CHECK(parse_address_flag("-x", "http://a:1/", 11000) == HostPort{"a", 1});
  CHECK(parse_address_flag("-x", "http://a", 11000) == HostPort{"a", 11000});
  CHECK(address_error("99999") == "-x: \"99999\" is not a port from 1 to 65535");
  CHECK(address_error(":0") == "-x: \":0\" is not a port from 1 to 65535");
  CHECK(address_error("ftp://a").find("URL") != std::string::npos);
  CHECK(address_error(":").find("has no host") != std::string::npos);
}

TEST_CASE("addresses in a list are separated by commas, semicolons or white space") {
  const std::vector<HostPort> expected = {{"a", 1}, {"b", 11000}};
  for (const char* text : {"a:1,b",
                           "a:1, b",
                           " a:1 ,b ",
                           "a:1;b",
                           "a:1 b",
                           "a:1\n  b\n",
                           "a:1,b,",
                           "http://a:1,http://b/"}) {
    CAPTURE(text);
    CHECK(parse_endpoints("-x", text, 11000) == expected);
  }
  // An empty item may be an unset shell variable, as in "$A,$B".
  for (const char* text : {"", " ", ",", ",a", "a,,b", "a,;b"}) {
    CAPTURE(text);
    CHECK(address_error(text).find("has an empty address") != std::string::npos);
  }
}

TEST_CASE("the error for an invalid address names its flag") {
  CHECK(parse_address_flag("-haddr", "node0", 11000) == HostPort{"node0", 11000});
  std::string message;
  try {
    parse_address_flag("-haddr", "node0", 0);
  } catch (const UsageError& error) {
    message = error.what();
  }
  CHECK(message ==
        "-haddr: \"node0\" has no port; addresses look like node0:11000, 10.0.0.1:11000 or "
        "[::1]:11000");
}

TEST_CASE("a list loses its empty items and the white space around the others") {
  CHECK(split_list(" a b ,,\tc;d\n, ") == std::vector<std::string>{"a b", "c;d"});
  CHECK(split_list("").empty());
}

TEST_CASE("a size has a binary unit in any case, and is within its limits") {
  const auto parse = [](const std::string& text) { return parse_size("-x", text, 2 << 20, 1025); };
  CHECK(parse("1025") == 1025);
  CHECK(parse("2kib") == 2048);
  CHECK(parse("2MiB") == 2 << 20);
  for (const char* text : {"1KiB", "3MiB", "1GiB", "KiB", "2 KiB", "1.5MiB"}) {
    CAPTURE(text);
    CHECK_THROWS_WITH(parse(text), doctest::Contains("is not a valid size"));
  }
  for (const char* text : {"2m", "2MB", "2 mb"}) {
    CAPTURE(text);
    CHECK_THROWS_WITH(parse(text), doctest::Contains("has an unsupported unit; write 2MiB"));
  }
  for (const char* text : {"", "1024", "MB", "2TB", "+2000"}) {
    CAPTURE(text);
    CHECK_THROWS_WITH(parse(text), doctest::Contains("is not a number between 1025 and 2097152"));
  }
}

}  // namespace
}  // namespace graftd::cli
