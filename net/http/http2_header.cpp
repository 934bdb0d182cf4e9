#include "net/http/http2_header.hpp"

#include "core/text/ascii.hpp"
#include "net/http/syntax.hpp"

#include <boost/beast/core/string.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace graftd::http {

void Http2Header::add(std::string_view name, std::string_view value) {
  is_malformed_ = is_malformed_ || !(name.starts_with(':') ? add_pseudo_field(name, value)
                                                           : add_regular_field(name, value));
}

// Returns false if the field is unknown, repeated, misplaced or invalid (RFC 9113 §8.3).
bool Http2Header::add_pseudo_field(std::string_view name, std::string_view value) {
  std::string* target = nullptr;
  if (name == ":method") {
    target = &method_;
  } else if (name == ":scheme") {
    target = &scheme_;
  } else if (name == ":path") {
    target = &path_;
  } else if (name == ":authority") {
    target = &authority_;
  }
  if (target == nullptr || !target->empty() || !lines_.empty() || !is_printable_ascii(value)) {
    return false;
  }
  *target = value;
  return true;
}

// Returns false if HTTP/2 forbids the field (RFC 9113 §8.2). A line break would add another field
// to the translation.
bool Http2Header::add_regular_field(std::string_view name, std::string_view value) {
  static constexpr std::array<std::string_view, 5> connection_specific = {
      "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"};
  const auto is_name_character = [](char c) { return is_token_character(c) && c == to_lower(c); };
  if (name.empty() || !std::ranges::all_of(name, is_name_character) ||
      std::ranges::contains(connection_specific, name) ||
      value.find_first_of("\r\n") != std::string_view::npos) {
    return false;
  }
  if (name == "host" && !authority_.empty()) {
    return boost::beast::iequals(value, authority_);
  }
  has_length_ = has_length_ || name == "content-length";
  lines_.append(name).append(": ").append(value).append("\r\n");
  return true;
}

void Http2Header::clear() {
  for (std::string* text : {&method_, &scheme_, &path_, &authority_, &lines_}) {
    text->clear();
  }
  has_length_ = false;
  is_malformed_ = false;
  is_truncated_ = false;
}

std::expected<RequestHeader, Response> Http2Header::parse(bool has_body,
                                                          const ServerOptions& options) const {
  if (is_truncated_ || size() > options.header_bytes_max) {
    return std::unexpected(path_.empty() || path_.size() > options.target_bytes_max
                               ? json_error(414, "uri_too_long", "the target is too long")
                               : json_error(431, "headers_too_large", "the header is too long"));
  }
  if (is_malformed_ || method_.empty() || scheme_.empty() || path_.empty()) {
    return std::unexpected(bad_request(
        "the request is not valid HTTP/2: a header field is missing, repeated or forbidden, or has "
        "an invalid character"));
  }
  std::string text = fmt::format("{} {} HTTP/1.1\r\n{}", method_, path_, lines_);
  if (!authority_.empty()) {
    text += fmt::format("host: {}\r\n", authority_);
  }
  if (!has_length_) {
    text += has_body ? "transfer-encoding: chunked\r\n" : "content-length: 0\r\n";
  }
  return parse_request_header(text + "\r\n", options);
}

}  // namespace graftd::http
