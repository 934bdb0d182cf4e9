#pragma once

#include <string>

// Of text that machines read: ASCII, whatever the locale says.

namespace graftd {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }

constexpr char to_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

inline std::string to_lower(std::string text) {
  for (char& c : text) {
    c = to_lower(c);
  }
  return text;
}

}  // namespace graftd
