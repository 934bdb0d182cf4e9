#pragma once

#include <expected>
#include <string>
#include <string_view>

// Checks the text that people save with an editor: configuration, tokens, passwords, lessons,
// transactions and recordings. Such text is UTF-8, with or without a byte order mark, and no other
// encoding is guessed. Each parser treats a carriage return as white space.
//
// An error of these functions continues a sentence whose subject is the input, as in
// "node0.conf" + " " + "is not UTF-8 text".

namespace graftd::net {

// The error for input that is_text() rejects.
inline constexpr std::string_view not_text_error = "is not UTF-8 text; save it as UTF-8";

// Returns `text` without the UTF-8 byte order mark at its start, if it has one.
std::string_view skip_byte_order_mark(std::string_view text);

// Returns true if `bytes` is valid UTF-8 without NUL. ASCII text in UTF-16 is valid UTF-8, but has
// NULs.
bool is_text(std::string_view bytes);

// Returns `bytes` without a byte order mark, or fails with not_text_error.
std::expected<std::string, std::string> to_text(std::string_view bytes);

}  // namespace graftd::net
