#pragma once

#include <cstdint>
#include <string_view>

namespace graftd::http2 {

class Connection;

// A protocol on top of HTTP/2, such as gRPC, which takes the streams that it recognizes. Each
// connection has its own object. HTTP/2 does not interleave header blocks, so the methods refer to
// the current one.
class Protocol {
 public:
  virtual ~Protocol() = default;

  virtual void clear_header() = 0;
  // Receives one untrusted field.
  virtual void add_field(std::string_view name, std::string_view value) = 0;
  // Returns true once the fields have shown that the request belongs to this protocol.
  virtual bool recognizes_header() const = 0;
  // Adds a Stream for the recognized request to `connection`. If `is_truncated` is set, the header
  // was too large, and the request must fail.
  virtual void open_stream(Connection& connection, std::int32_t id, bool is_truncated) = 0;
  // Returns true if the protocol has accepted a request on this connection.
  virtual bool has_been_used() const = 0;
};

}  // namespace graftd::http2
