#include "net/grpc/message_framing.hpp"

#include <fmt/format.h>

namespace graftd::grpc {

std::expected<std::optional<std::size_t>, Status> parse_prefix(std::string_view input,
                                                               std::size_t bytes_max) {
  if (input.size() < prefix_bytes) {
    return std::nullopt;
  }
  if (const unsigned flag = static_cast<unsigned char>(input.front()); flag > 1) {
    return std::unexpected(Status{
        StatusCode::internal, fmt::format("grpc: received unexpected payload format {}", flag)});
  }
  std::size_t size = 0;
  for (std::size_t i = 1; i < prefix_bytes; ++i) {
    size = size << 8U | static_cast<unsigned char>(input[i]);
  }
  if (size > bytes_max) {
    return std::unexpected(
        Status{StatusCode::resource_exhausted,
               fmt::format("grpc: received message larger than max ({} vs. {})", size, bytes_max)});
  }
  return size;
}

std::array<std::uint8_t, prefix_bytes> encode_prefix(std::size_t size) {
  std::array<std::uint8_t, prefix_bytes> prefix{};
  for (std::size_t i = 1; i < prefix_bytes; ++i) {
    prefix[i] = static_cast<std::uint8_t>(size >> (8 * (prefix_bytes - 1 - i)));
  }
  return prefix;
}

}  // namespace graftd::grpc
