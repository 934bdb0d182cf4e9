#pragma once

#include <string>

// Of text that machines read: ASCII, whatever the locale says.

namespace graftd {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }

constexpr char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

inline std::string lower(std::string text) {
  for (char& c : text) {
    c = lower(c);
  }
  return text;
}

}  // namespace graftd
