#pragma once

#include <cstddef>
#include <string_view>

namespace graftd::net {

// Counts the commas, objects and arrays outside the strings of `text`, but stops at `limit` + 1.
// That number bounds the values that a JSON parser would create, which cost many times more time
// and memory than their text. Call it before parsing a client's JSON. `text` may be malformed.
inline std::size_t count_json_values(std::string_view text, std::size_t limit) {
  std::size_t values = 0;
  for (std::size_t pos = 0; pos < text.size() && values <= limit; ++pos) {
    const char c = text[pos];
    if (c == '"') {
      for (++pos; pos < text.size() && text[pos] != '"'; ++pos) {
        pos += text[pos] == '\\' ? 1U : 0U;
      }
    } else if (c == ',' || c == '{' || c == '[') {
      ++values;
    }
  }
  return values;
}

}  // namespace graftd::net
