#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace graftd::http {

// The small grammars of HTTP (RFC 9110, 9112) that Beast 1.81 is lenient about.

// May stand in a method or a field name.
bool is_token_character(char c);
// Only '!' to '~'.
bool is_printable_ascii(std::string_view text);
// A control character other than tab, CR and LF, or a CR without LF.
bool has_forbidden_byte(std::string_view header);
// A line that begins with space or tab (obs-fold).
bool has_folded_line(std::string_view header);
// The request line has three parts, and the last one is "HTTP/<digit>.<digit>".
bool has_http_version(std::string_view header);
bool is_valid_percent_encoding(std::string_view text);

// A name or address with an optional port.
bool is_valid_host(std::string_view text);
// "[::1]" of "[::1]:80", "node0" of "node0:80".
std::string_view strip_port(std::string_view host);

struct SplitTarget {
  std::string authority;
  std::string path_and_query;  // begins with '/'
};

// Of "http://host/path"; nothing for any other form.
std::optional<SplitTarget> split_absolute_target(std::string_view target);

}  // namespace graftd::http
