#pragma once

#include "core/kv/key_map.hpp"

#include <string>
#include <string_view>

// Keys and values in JSON: as text, or under NAME_base64 what is none.

namespace graftd {

void append_bytes(std::string& out, std::string_view name, std::string_view bytes);

// {"key":"a","value":"x","mod_revision":7,"create_revision":3,"version":2}
void append_cell(std::string& out, const Cell& cell, bool keys_only);

}  // namespace graftd
