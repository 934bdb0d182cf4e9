#pragma once

#include "net/http/http2_header.hpp"
#include "net/http2/protocol.hpp"

#include <cstddef>
#include <string_view>

namespace graftd::http2 {

// Limits the size of the request header that is being received, and passes its fields to the
// Protocol and, until that recognizes them, to the header of an ordinary HTTP request.
class HeaderBlock {
 public:
  // `protocol` must outlive this object.
  HeaderBlock(Protocol& protocol, std::size_t bytes_max)
      : protocol_(protocol), bytes_max_(bytes_max) {}

  void begin();
  void add(std::string_view name, std::string_view value);

  // Frees the fields that the protocol has kept, once the stream is open.
  void end();

  bool is_truncated() const { return bytes_ > bytes_max_; }

  const http::Http2Header& http_header() const { return http_header_; }

  std::size_t allocated_bytes() const { return bytes_ + http_header_.allocated_bytes(); }

 private:
  Protocol& protocol_;
  const std::size_t bytes_max_;
  http::Http2Header http_header_;
  std::size_t bytes_ = 0;  // The decoded size.
};

}  // namespace graftd::http2
