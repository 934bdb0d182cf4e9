#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace graftd::viz {

inline constexpr std::size_t npos = std::string_view::npos;

// Reads a sentence from its front: each call takes what it finds, or leaves all as it is.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : text_(text) {}

  bool consume(std::string_view prefix);
  std::optional<std::uint64_t> consume_number();
  // Of 1 to 16 digits: etcd writes ids without leading zeros.
  std::string_view consume_hex();
  // What stands before `end`, and takes both; nothing when `end` does not follow.
  std::string_view consume_until(std::string_view delimiter);

  std::string_view remaining() const { return text_; }

 private:
  std::string_view text_;
};

// What stands between `begin` and `end` somewhere in `text`; empty for nothing.
std::string_view text_between(std::string_view text, std::string_view begin, std::string_view end);

// The number behind `label`, as in "[logterm: 2, index: 70]"; 0 for none.
std::uint64_t number_after(std::string_view text, std::string_view label);

}  // namespace graftd::viz
