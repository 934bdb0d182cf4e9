#pragma once

#include <string>
#include <string_view>

// Character helpers for machine-readable text. They handle only ASCII and ignore the locale.

namespace graftd {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Returns a predicate for Boost's trim and split functions. `characters` must outlive it. Unlike
// boost::is_any_of, it copies nothing, and so clang's analyzer sees no double free in it.
constexpr auto is_char_of(std::string_view characters) {
  return [characters](char c) { return characters.contains(c); };
}

// Returns the lowercase form of an ASCII letter, and any other byte unchanged.
constexpr char to_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

// Returns `text` with its ASCII letters in lowercase. Other bytes are unchanged.
inline std::string to_lower(std::string text) {
  for (char& c : text) {
    c = to_lower(c);
  }
  return text;
}

}  // namespace graftd
