#pragma once

#include "core/kv/mvcc/key_map.hpp"

#include <cstddef>
#include <string>
#include <string_view>

// JSON encoding of keys and values, which may be arbitrary bytes.

namespace graftd::rest {

// Removes a slice of at most 16 KiB from the front of `rest` and appends it to `out` as part of a
// JSON string, without quotes. Returns false if a byte that is not UTF-8 was replaced by U+FFFD.
bool append_escaped_slice(std::string& out, std::string_view& rest);

// Returns the largest escaped size that a response may hold in memory for `bytes`. Reads are
// admitted by their raw size, whereas a control character takes six bytes in JSON.
inline std::size_t escaped_bytes_max(std::string_view bytes) { return 2 * bytes.size() + 64; }

// Returns true if `bytes` is valid UTF-8 and its escaped form fits in escaped_bytes_max().
bool is_text(std::string_view bytes);

// Appends the JSON field "NAME":"text" to `out` if is_text(bytes), and otherwise
// "NAME_base64":"..." with the bytes in base64. Appends no comma.
void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes);

// Appends `kv` to `out` as a JSON object, for example
// {"key":"a","value":"x","mod_revision":7,"create_revision":3,"version":2}.
// Adds "lease" if the key has one, and omits the value if `keys_only` is set. A key or value that
// is not text appears as "key_base64" or "value_base64".
void append_key_value(std::string& out, const kv::KeyValue& kv, bool keys_only);

}  // namespace graftd::rest
