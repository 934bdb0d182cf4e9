#pragma once

#include <optional>
#include <string>
#include <string_view>

// Checks for the parts of the HTTP grammar (RFC 9110, RFC 9112) that Beast 1.81 does not enforce.

namespace graftd::http {

// Returns true if `c` is allowed in a method or a header name (tchar, RFC 9110 §5.6.2).
bool is_token_character(char c);
// Returns true if all bytes of `text` are in the range '!' to '~', which excludes the space.
bool is_printable_ascii(std::string_view text);
// Returns true if `header` contains a control character other than tab, CR and LF, or a CR that is
// not followed by LF.
bool has_forbidden_byte(std::string_view header);
// Returns true if a line of `header` after the first begins with a space or tab, which is the
// obsolete way to continue a header field (obs-fold, RFC 9112 §5.2).
bool has_folded_line(std::string_view header);
// Returns true if the request line at the start of `header` has three parts, of which the last has
// the form "HTTP/<digit>.<digit>".
bool has_http_version(std::string_view header);
// Returns true if every '%' in `text` is followed by two hex digits.
bool is_valid_percent_encoding(std::string_view text);

// Returns true if `text` is a syntactically valid Host header: a host name, an IPv4 address or a
// bracketed IPv6 address, with an optional port.
bool is_valid_host(std::string_view text);
// Returns `host` without its port, if it has one: "[::1]" for "[::1]:80", "node0" for "node0:80".
std::string_view strip_port(std::string_view host);

// The parts of an absolute-form request target, such as "http://host:80/path?query".
struct SplitTarget {
  std::string authority;       // The host and the optional port.
  std::string path_and_query;  // Always begins with '/'.
};

// Splits a request target of the form "http://host/path" into its authority and the rest. Returns
// nullopt for any other form, including "https://".
std::optional<SplitTarget> split_absolute_target(std::string_view target);

}  // namespace graftd::http
