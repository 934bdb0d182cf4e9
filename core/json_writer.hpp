#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

// JSON by appending: events and answers are made on a node's hot path, so there is no tree of
// values.

namespace graftd {

void append_number(std::string& out, std::int64_t value);
void append_number(std::string& out, std::uint64_t value);
// 0 for what is no finite number.
void append_number(std::string& out, double value);
// Sixteen hex digits.
void append_hex(std::string& out, std::uint64_t value);

// A text as a JSON string, with its quotes. The result is always valid: each byte that is no UTF-8
// becomes U+FFFD.

// With UTF-8 as it is, for HTTP. Returns false when a byte was replaced.
bool append_json_string(std::string& out, std::string_view text);
// Only printable ASCII comes out, for event lines: who carries them may know no UTF-8.
void append_ascii_json_string(std::string& out, std::string_view text);

// ,"name":value as a further field of an object. The name stands there as it is.
void append_field(std::string& out, std::string_view name, std::string_view text);
void append_field(std::string& out, std::string_view name, std::uint64_t number);

// What `append(item)` writes for each, with commas between.
template <class Items, class Append>
void append_list(std::string& out, const Items& items, Append append) {
  bool first = true;
  for (const auto& item : items) {
    out += first ? "" : ",";
    first = false;
    append(item);
  }
}

// At most so many bytes, never half a character.
std::string_view truncate_utf8(std::string_view text, std::size_t bytes_max);

// Every invalid byte replaced by U+FFFD.
std::string to_valid_utf8(std::string_view text);

}  // namespace graftd
