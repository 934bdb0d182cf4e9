#pragma once

#include <charconv>
#include <expected>
#include <string_view>
#include <system_error>

// Parses numbers. The syntax is that of std::from_chars, which allows no white space, no plus sign
// and no prefix such as "0x". The optional `format` is the base of an integer, or the
// std::chars_format of a floating-point number. The error is std::errc::result_out_of_range if the
// number does not fit the type, and otherwise std::errc::invalid_argument.

namespace graftd {

// Returns the number at the start of `text`, and removes it from `text`. A failure leaves `text`
// unchanged.
template <typename Number>
std::expected<Number, std::errc> take_number(std::string_view& text, auto... format) {
  Number number{};
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, number, format...);
  if (error != std::errc()) {
    return std::unexpected(error);
  }
  text = {end, last};
  return number;
}

// Returns the number that is all of `text`.
template <typename Number>
std::expected<Number, std::errc> parse_number(std::string_view text, auto... format) {
  const std::expected<Number, std::errc> number = take_number<Number>(text, format...);
  if (number && !text.empty()) {
    return std::unexpected(std::errc::invalid_argument);
  }
  return number;
}

}  // namespace graftd
