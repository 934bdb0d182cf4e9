#pragma once

#include "net/http/header_parser.hpp"
#include "net/http/message.hpp"
#include "net/http/server.hpp"

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

namespace graftd::http {

// Collects the header fields of an HTTP/2 request. They are translated into HTTP/1.1 and parsed by
// parse_request_header(), so both protocols have the same limits and origin check.
class Http2Header {
 public:
  // Adds one untrusted field. The caller limits the total size.
  void add(std::string_view name, std::string_view value);

  // Records that the caller has dropped a field because the header is too large.
  void set_truncated() { is_truncated_ = true; }

  // Prepares for the next request, and keeps the allocated memory.
  void clear();

  // Returns the validated header, or the error response. `has_body` is false if the header ended
  // the stream. A body without a Content-Length is reported as RequestHeader::chunked.
  std::expected<RequestHeader, Response> parse(bool has_body, const ServerOptions& options) const;

  bool is_head_request() const { return method_ == "HEAD"; }

  // Returns the approximate size of the header, in bytes.
  std::size_t size() const { return path_.size() + authority_.size() + lines_.size(); }

  std::size_t allocated_bytes() const {
    return method_.capacity() + scheme_.capacity() + path_.capacity() + authority_.capacity() +
           lines_.capacity();
  }

 private:
  bool add_pseudo_field(std::string_view name, std::string_view value);
  bool add_regular_field(std::string_view name, std::string_view value);

  std::string method_;
  std::string scheme_;
  std::string path_;
  std::string authority_;
  std::string lines_;  // The regular fields, in HTTP/1.1's syntax.
  bool has_length_ = false;
  bool is_malformed_ = false;
  bool is_truncated_ = false;
};

}  // namespace graftd::http
