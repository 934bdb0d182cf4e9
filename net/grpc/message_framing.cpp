#include "net/grpc/message_framing.hpp"

#include <utility>

namespace graftd {

namespace {

constexpr std::size_t prefix_bytes = 5;  // whether it is compressed, and its length

}  // namespace

std::string frame_grpc_message(std::string_view message) {
  std::string frame;
  frame.reserve(prefix_bytes + message.size());
  frame += '\0';
  for (int shift = 24; shift >= 0; shift -= 8) {
    frame += static_cast<char>(message.size() >> static_cast<unsigned>(shift));
  }
  return frame.append(message);
}

std::variant<std::monostate, std::string, GrpcStatus> GrpcMessages::next(std::size_t bytes_max) {
  if (rest_.size() < prefix_bytes) {
    return std::monostate{};
  }
  if (rest_.front() != 0) {
    return GrpcStatus{GrpcCode::unimplemented, "compressed messages are not supported"};
  }
  std::size_t size = 0;
  for (std::size_t i = 1; i < prefix_bytes; ++i) {
    size = size << 8U | static_cast<unsigned char>(rest_[i]);
  }
  if (size > bytes_max) {
    return GrpcStatus{GrpcCode::resource_exhausted,
                      "grpc: received message larger than max (" + std::to_string(size) + " vs. " +
                          std::to_string(bytes_max) + ")"};
  }
  if (rest_.size() < prefix_bytes + size) {
    return std::monostate{};
  }
  if (rest_.size() == prefix_bytes + size) {
    rest_.erase(0, prefix_bytes);
    return std::exchange(rest_, {});
  }
  std::string message = rest_.substr(prefix_bytes, size);
  rest_.erase(0, prefix_bytes + size);
  return message;
}

}  // namespace graftd
