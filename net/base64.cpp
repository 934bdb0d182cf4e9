#include "net/base64.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace graftd::net {

namespace {

constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::size_t group_bytes = 3;
constexpr std::size_t group_digits = 4;

}  // namespace

std::string encode_base64(std::string_view bytes) {
  std::string text;
  for (std::size_t pos = 0; pos < bytes.size(); pos += group_bytes) {
    const std::string_view group = bytes.substr(pos, group_bytes);
    std::uint32_t bits = 0;
    for (std::size_t i = 0; i < group_bytes; ++i) {
      bits = bits << 8 | (i < group.size() ? static_cast<unsigned char>(group[i]) : 0);
    }
    for (std::size_t i = 0; i < group_digits; ++i) {
      text += i <= group.size() ? base64_digits[bits >> (18 - 6 * i) & 63] : '=';
    }
  }
  return text;
}

std::optional<std::string> decode_base64(std::string_view text) {
  std::string bytes;
  for (std::size_t pos = 0; pos < text.size(); pos += group_digits) {
    const std::string_view group = text.substr(pos, group_digits);
    std::uint32_t bits = 0;
    for (const char digit : group) {
      const std::size_t value = digit == '=' ? 0 : base64_digits.find(digit);
      if (value == std::string_view::npos) {
        return std::nullopt;
      }
      bits = bits << 6 | static_cast<std::uint32_t>(value);
    }
    const std::size_t padding = group.size() - std::min(group.find('='), group.size());
    for (std::size_t i = 0; i + padding < group_bytes && i < group_bytes; ++i) {
      bytes += static_cast<char>(bits >> (16 - 8 * i) & 255);
    }
  }
  return encode_base64(bytes) == text ? std::optional(std::move(bytes)) : std::nullopt;
}

}  // namespace graftd::net
