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

namespace graftd {

// A message with its length before it, as gRPC frames it: not compressed.
std::string frame_grpc_message(std::string_view message);

// Puts messages together from the bytes of a stream.
class GrpcMessages {
 public:
  void add(std::string_view bytes) { rest_ += bytes; }

  // Nothing: the next one is not whole yet; or why it never will be.
  std::variant<std::monostate, std::string, GrpcStatus> next(std::size_t bytes_max);

  std::size_t size() const { return rest_.size(); }

 private:
  std::string rest_;
};

// One call on its connection.
struct GrpcStream {
  explicit GrpcStream(std::int32_t number) : id(number) {}

  const std::int32_t id;
  GrpcHeadReader reader;
  std::size_t header_bytes = 0;

  GrpcAnswerer answerer;
  GrpcMessages heard;
  std::optional<std::string> waiting;  // a request that is not begun yet

  std::string out;  // the message that the client is taking
  std::size_t out_taken = 0;
  bool in_work = false;
  bool awaits_next = false;  // GrpcCall::pull is under way
  bool has_head = false;     // the answer's header is out
  bool is_paused = false;    // HTTP/2 asks for no more until it is told that there is some
  std::optional<GrpcStatus> ended;
};

}  // namespace graftd
