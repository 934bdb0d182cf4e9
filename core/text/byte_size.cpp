#include "core/text/byte_size.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>

namespace graftd {

std::string format_bytes(std::uint64_t bytes, SizeStyle style) {
  constexpr std::array units = {"B", "KiB", "MiB", "GiB"};
  auto amount = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < units.size(); ++unit) {
    amount /= 1024;
  }
  const int whole_digits = amount < 1 ? 1 : static_cast<int>(std::log10(amount)) + 1;
  const int digits = style == SizeStyle::flag && whole_digits <= 4 ? 4 : whole_digits + 1;
  std::array<char, 32> buffer{};
  const auto number = std::to_chars(
      buffer.data(), buffer.data() + buffer.size(), amount, std::chars_format::general, digits);
  return std::string(buffer.data(), number.ptr) + (style == SizeStyle::prose ? " " : "") +
         units[unit];
}

}  // namespace graftd
