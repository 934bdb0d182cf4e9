#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace graftd::net {

// RFC 4648 §4, with its padding: for bytes that are no text, in JSON.
std::string encode_base64(std::string_view bytes);
// Nothing for what encode_base64() has not written.
std::optional<std::string> decode_base64(std::string_view text);

}  // namespace graftd::net
