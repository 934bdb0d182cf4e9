#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace graftd::net {

// Returns `bytes` in base64 with padding (RFC 4648 §4). Used for binary data in JSON.
std::string encode_base64(std::string_view bytes);
// Decodes base64 (RFC 4648 §4). Returns nullopt unless `text` is in canonical form: padded, with no
// whitespace and no unused bits set.
std::optional<std::string> decode_base64(std::string_view text);
// Like decode_base64(), but also accepts the URL-safe alphabet (RFC 4648 §5), line breaks and
// missing padding, as etcd's JSON gateway does.
std::optional<std::string> decode_lenient_base64(std::string_view text);

}  // namespace graftd::net
