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

// A message with its length before it, as gRPC frames it: not compressed.
std::string frame_message(std::string_view message);

// Puts messages together from the bytes of a stream.
class MessageDecoder {
 public:
  void feed(std::string_view bytes) { buffer_ += bytes; }

  // Nothing: the next one is not whole yet; or why it never will be.
  std::variant<std::monostate, std::string, Status> next(std::size_t bytes_max);

  std::size_t size() const { return buffer_.size(); }

 private:
  std::string buffer_;
};

// One call on its connection.
struct Stream {
  explicit Stream(std::int32_t stream_id) : id(stream_id) {}

  const std::int32_t id;
  HeaderParser header_parser;
  std::size_t header_bytes = 0;

  AcceptedCall handler;
  MessageDecoder decoder;
  std::optional<std::string> queued_request;  // a request that is not begun yet

  std::string out;  // the message that the client is taking
  std::size_t out_offset = 0;
  bool is_active = false;
  bool pull_pending = false;  // GrpcCall::pull is under way
  bool headers_sent = false;  // the answer's header is out
  bool is_paused = false;     // HTTP/2 asks for no more until it is told that there is some
  std::optional<Status> final_status;
};

}  // namespace graftd::grpc
