#pragma once

#include "core/kv/key_map.hpp"

#include <string>
#include <string_view>

// Keys and values in JSON: as text, or under NAME_base64 what is none.

namespace graftd::api {

void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes);

// {"key":"a","value":"x","mod_revision":7,"create_revision":3,"version":2}
void append_key_value(std::string& out, const kv::KeyValue& kv, bool keys_only);

}  // namespace graftd::api
