#include "viz/keys/values/text.hpp"

#include "core/text/json_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

namespace graftd::viz::values {

bool is_plain_text(std::string_view bytes) {
  const auto is_unusual = [](unsigned char c) {
    return c < ' ' && c != '\t' && c != '\n' && c != '\r';
  };
  return std::ranges::none_of(bytes, is_unusual) && to_valid_utf8(bytes) == bytes;
}

std::vector<std::string> to_lines(std::string_view bytes) {
  constexpr std::size_t row_bytes = 16;
  if (bytes.empty()) {
    return {""};
  }
  if (is_plain_text(bytes)) {
    return bytes | std::views::split('\n') | std::views::take(line_count_max + 1) |
           std::ranges::to<std::vector<std::string>>();
  }
  std::vector<std::string> lines;
  for (std::size_t i = 0; i < bytes.size() && lines.size() <= line_count_max; i += row_bytes) {
    std::string digits;
    std::string text;
    for (const char c : bytes.substr(i, row_bytes)) {
      digits += fmt::format("{:02x} ", static_cast<unsigned char>(c));
      text += c >= ' ' && c <= '~' ? c : '.';
    }
    lines.push_back(fmt::format("{:49}{}", digits, text));
  }
  return lines;
}

}  // namespace graftd::viz::values
