#pragma once

#include "core/kv/key_map.hpp"

#include <string>
#include <string_view>

// JSON encoding of keys and values, which may be arbitrary bytes.

namespace graftd::api {

// Appends the JSON field "NAME":"text" to `out` if `bytes` is valid UTF-8, and otherwise
// "NAME_base64":"..." with the bytes in base64. Appends no comma.
void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes);

// Appends `kv` to `out` as a JSON object, for example
// {"key":"a","value":"x","mod_revision":7,"create_revision":3,"version":2}.
// Adds "lease" if the key has one, and omits the value if `keys_only` is set. A key or value that
// is not UTF-8 appears as "key_base64" or "value_base64".
void append_key_value(std::string& out, const kv::KeyValue& kv, bool keys_only);

}  // namespace graftd::api
