#include "core/text/byte_size.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

TEST_CASE("a size has the largest unit that it reaches, and never an exponent") {
  CHECK(format_bytes(0) == "0B");
  CHECK(format_bytes(1023) == "1023B");
  CHECK(format_bytes(1024) == "1KiB");
  CHECK(format_bytes(4'000'000) == "3.815MiB");
  CHECK(format_bytes(std::uint64_t{3} << 29) == "1.5GiB");
  CHECK(format_bytes(std::uint64_t{1} << 53) == "8388608GiB");
  CHECK(format_bytes(64 << 10, SizeStyle::prose) == "64 KiB");
  CHECK(format_bytes(4'000'000, SizeStyle::prose) == "3.8 MiB");
  CHECK(format_bytes((100 << 20) - 1, SizeStyle::prose) == "100 MiB");
}

}  // namespace
}  // namespace graftd
