#pragma once

#include "net/grpc/call.hpp"
#include "net/grpc/headers.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace graftd::grpc {

// Returns `message` with gRPC's 5-byte prefix: a zero byte for "not compressed" and the big-endian
// length.
std::string frame_message(std::string_view message);

// Reassembles length-prefixed gRPC messages from the DATA frames of one HTTP/2 stream.
class MessageDecoder {
 public:
  // Appends received bytes to the buffer. Call next() to extract the messages.
  void feed(std::string_view bytes) { buffer_ += bytes; }

  // Removes and returns the next message, without its prefix. Returns monostate if the message is
  // still incomplete, or an error status if it is compressed or larger than `bytes_max`.
  std::variant<std::monostate, std::string, Status> next(std::size_t bytes_max);

  // Returns the number of buffered bytes that next() has not extracted yet.
  std::size_t size() const { return buffer_.size(); }

 private:
  std::string buffer_;
};

// The state of one RPC, which is one HTTP/2 stream of a Connection.
struct Stream {
  // Creates the state of a new RPC on the HTTP/2 stream `stream_id`.
  explicit Stream(std::int32_t stream_id) : id(stream_id) {}

  const std::int32_t id;
  HeaderParser header_parser;
  std::size_t header_bytes = 0;  // Total size of the header names and values received.

  AcceptedCall handler;    // Serves the RPC; created once the request headers have arrived.
  MessageDecoder decoder;  // Reassembles the request messages.
  // The request message of a unary call that is waiting to start.
  std::optional<std::string> queued_request;

  // The framed response message that is being sent, or empty if there is none.
  std::string out;
  std::size_t out_offset = 0;  // Bytes of `out` already passed to nghttp2.
  bool is_active = false;  // A unary call that has started; counts toward Limits::active_calls_max.
  bool pull_pending = false;           // Call::pull() has not delivered its output yet.
  bool headers_sent = false;           // The response headers have been submitted to nghttp2.
  bool is_paused = false;              // nghttp2 requests no data until the stream is resumed.
  std::optional<Status> final_status;  // Set when the call has ended; sent after `out`.
};

}  // namespace graftd::grpc
