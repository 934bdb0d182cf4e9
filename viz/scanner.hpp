#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace graftd::viz {

// Shorthand for the "not found" result of the std::string_view search functions.
inline constexpr std::size_t npos = std::string_view::npos;

// A cursor for parsing a log message from left to right. Each consume function removes the text
// that it matches from the front, or leaves the cursor unchanged if there is no match. The scanner
// does not own the text, and the returned views point into that text.
class Scanner {
 public:
  // Starts at the beginning of `text`, which is not copied and must outlive the scanner.
  explicit Scanner(std::string_view text) : text_(text) {}

  // Consumes `prefix` and returns true if the remaining text starts with it; otherwise returns
  // false.
  bool consume(std::string_view prefix);
  // Consumes and returns an unsigned decimal number. Returns nullopt if the remaining text does not
  // start with a digit or the number exceeds 64 bits.
  std::optional<std::uint64_t> consume_number();
  // Consumes and returns 1 to 16 lowercase hexadecimal digits, such as an etcd member ID, which is
  // written without leading zeros. Returns an empty view if there are no digits or more than 16.
  std::string_view consume_hex();
  // Consumes the text through the first `delimiter` and returns the part before the delimiter.
  // Returns an empty view and consumes nothing if the delimiter does not occur.
  std::string_view consume_until(std::string_view delimiter);

  // Returns the text that has not been consumed yet.
  std::string_view remaining() const { return text_; }

 private:
  std::string_view text_;
};

// Returns the part of `text` between the first `begin` and the next `end`, excluding both. Returns
// an empty view if either is missing.
std::string_view text_between(std::string_view text, std::string_view begin, std::string_view end);

// Returns the decimal number directly after the first `label` in `text`, or 0 if there is none. For
// example, number_after("[logterm: 2, index: 70]", "index: ") returns 70.
std::uint64_t number_after(std::string_view text, std::string_view label);

}  // namespace graftd::viz
