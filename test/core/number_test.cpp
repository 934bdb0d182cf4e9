#include "core/text/number.hpp"

#include <doctest/doctest.h>

#include <cstdint>

namespace graftd {
namespace {

TEST_CASE("a number is all of its text") {
  CHECK(parse_number<int>("-12").value() == -12);
  CHECK(parse_number<std::uint64_t>("fF", 16).value() == 255);
  CHECK(parse_number<double>("0.5", std::chars_format::fixed).value() == 0.5);
  for (const char* text : {"", " 1", "1 ", "+1", "-1", "1x", "0x1", "1.0"}) {
    CAPTURE(text);
    CHECK(parse_number<unsigned>(text).error() == std::errc::invalid_argument);
  }
  CHECK(parse_number<std::uint8_t>("256").error() == std::errc::result_out_of_range);
}

TEST_CASE("taking a number leaves the rest of the text, and all of it after a failure") {
  std::string_view text = "300ms";
  CHECK_FALSE(take_number<std::uint8_t>(text).has_value());
  CHECK(text == "300ms");
  CHECK(take_number<int>(text).value() == 300);
  CHECK(text == "ms");
}

}  // namespace
}  // namespace graftd
