#include "net/grpc/message_framing.hpp"

#include <fmt/core.h>

#include <utility>

namespace graftd::grpc {

namespace {

constexpr std::size_t prefix_bytes = 5;  // The compression flag and the 4-byte length.

}  // namespace

std::string frame_message(std::string_view message) {
  std::string frame;
  frame.reserve(prefix_bytes + message.size());
  frame += '\0';
  for (int shift = 24; shift >= 0; shift -= 8) {
    frame += static_cast<char>(message.size() >> static_cast<unsigned>(shift));
  }
  return frame.append(message);
}

std::variant<std::monostate, std::string, Status> MessageDecoder::next(std::size_t bytes_max) {
  if (buffer_.size() < prefix_bytes) {
    return std::monostate{};
  }
  if (buffer_.front() != 0) {
    return Status{StatusCode::unimplemented, "compressed messages are not supported"};
  }
  std::size_t size = 0;
  for (std::size_t i = 1; i < prefix_bytes; ++i) {
    size = size << 8U | static_cast<unsigned char>(buffer_[i]);
  }
  if (size > bytes_max) {
    return Status{
        StatusCode::resource_exhausted,
        fmt::format("grpc: received message larger than max ({} vs. {})", size, bytes_max)};
  }
  if (buffer_.size() < prefix_bytes + size) {
    return std::monostate{};
  }
  if (buffer_.size() == prefix_bytes + size) {
    buffer_.erase(0, prefix_bytes);
    return std::exchange(buffer_, {});
  }
  std::string message = buffer_.substr(prefix_bytes, size);
  buffer_.erase(0, prefix_bytes + size);
  return message;
}

}  // namespace graftd::grpc
