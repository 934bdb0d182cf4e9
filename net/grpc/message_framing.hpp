#pragma once

#include "net/grpc/call.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

// gRPC's length-prefixed messages, in both directions.

namespace graftd::grpc {

// The size of the prefix of each message: a compression flag and a 4-byte big-endian length.
inline constexpr std::size_t prefix_bytes = 5;

// Returns the size, without the prefix, of the message with which `input` begins. Returns nullopt
// if the prefix is incomplete, or an error if it is invalid or the size exceeds `bytes_max`.
std::expected<std::optional<std::size_t>, Status> parse_prefix(std::string_view input,
                                                               std::size_t bytes_max);

// Returns the prefix of an uncompressed message of `size` bytes.
std::array<std::uint8_t, prefix_bytes> encode_prefix(std::size_t size);

}  // namespace graftd::grpc
