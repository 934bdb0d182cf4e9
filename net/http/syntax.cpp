#include "net/http/syntax.hpp"

#include "core/text/ascii.hpp"
#include "core/text/number.hpp"

#include <boost/beast/core/string.hpp>

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <cstdint>

namespace graftd::http {

namespace {

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

bool is_hex_digit(char c) { return std::isxdigit(static_cast<unsigned char>(c)) != 0; }

// Underscores are not valid in host names, but many container names contain them.
bool is_name_character(char c) {
  return is_letter(c) || is_digit(c) || c == '.' || c == '-' || c == '_';
}

bool is_ipv6_character(char c) { return is_hex_digit(c) || c == ':' || c == '.'; }

bool is_port(std::string_view text) {
  return text.size() <= 5 && parse_number<std::uint16_t>(text).has_value();
}

}  // namespace

bool is_token_character(char c) {
  return is_letter(c) || is_digit(c) ||
         std::string_view("!#$%&'*+-.^_`|~").find(c) != std::string_view::npos;
}

bool is_printable_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c <= '~'; });
}

bool has_forbidden_byte(std::string_view header) {
  for (std::size_t pos = 0; pos < header.size(); ++pos) {
    const auto byte = static_cast<std::uint8_t>(header[pos]);
    if (byte >= 0x20 && byte != 0x7f) {
      continue;
    }
    const bool carriage_return = byte == '\r' && pos + 1 < header.size() && header[pos + 1] == '\n';
    if (!carriage_return && byte != '\n' && byte != '\t') {
      return true;
    }
  }
  return false;
}

bool has_folded_line(std::string_view header) {
  return header.contains("\n ") || header.contains("\n\t");
}

bool has_http_version(std::string_view header) {
  const std::string_view line = header.substr(0, header.find('\r'));
  if (line.size() < 9 || std::count(line.begin(), line.end(), ' ') != 2) {
    return false;
  }
  const std::string_view version = line.substr(line.size() - 9);
  return version.starts_with(" HTTP/") && is_digit(version[6]) && version[7] == '.' &&
         is_digit(version[8]);
}

bool is_valid_percent_encoding(std::string_view text) {
  for (std::size_t pos = text.find('%'); pos != std::string_view::npos;
       pos = text.find('%', pos + 1)) {
    if (pos + 2 >= text.size() || !is_hex_digit(text[pos + 1]) || !is_hex_digit(text[pos + 2])) {
      return false;
    }
  }
  return true;
}

std::string_view strip_port(std::string_view host) {
  if (host.starts_with('[')) {
    return host.substr(0, std::min(host.find(']'), host.size() - 1) + 1);
  }
  return host.substr(0, host.find(':'));
}

bool is_valid_host(std::string_view text) {
  if (text.empty()) {
    return false;
  }
  const std::string_view name = strip_port(text);
  const std::string_view port = text.substr(name.size());
  if (!port.empty() && (!port.starts_with(':') || !is_port(port.substr(1)))) {
    return false;
  }
  if (name.starts_with('[')) {
    const std::string_view address = name.substr(1, name.size() - 2);
    return name.ends_with(']') && !address.empty() &&
           std::all_of(address.begin(), address.end(), is_ipv6_character);
  }
  return !name.empty() && std::all_of(name.begin(), name.end(), is_name_character);
}

std::optional<SplitTarget> split_absolute_target(std::string_view target) {
  constexpr std::string_view scheme = "http://";
  if (target.size() <= scheme.size() ||
      !boost::beast::iequals(target.substr(0, scheme.size()), scheme)) {
    return std::nullopt;
  }
  target.remove_prefix(scheme.size());
  const std::size_t end = std::min(target.find_first_of("/?"), target.size());
  SplitTarget split{std::string(target.substr(0, end)), std::string(target.substr(end))};
  if (!split.path_and_query.starts_with('/')) {
    split.path_and_query.insert(0, "/");
  }
  return split;
}

}  // namespace graftd::http
