#pragma once

#include <cstddef>
#include <string_view>

namespace graftd::net {

// Returns true if `text` contains more than `limit` commas, objects and arrays outside strings.
// That number bounds the values that a JSON parser would create, which cost many times more time
// and memory than their text. Call it before parsing a client's JSON. `text` may be malformed.
inline bool has_more_json_values_than(std::string_view text, std::size_t limit) {
  if (text.size() <= limit) {
    return false;
  }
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
  return values > limit;
}

}  // namespace graftd::net
