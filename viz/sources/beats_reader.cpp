#include "viz/sources/beats_reader.hpp"

#include "viz/gzip.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace graftd::viz::sources {
namespace {

constexpr std::size_t uint32_bytes = 4;
constexpr std::size_t frame_header_bytes = 2;

// Requires: `text` has at least four bytes starting at `offset`.
std::uint32_t load_big_endian32(std::string_view text, std::size_t offset) {
  std::uint32_t value = 0;
  for (std::size_t i = offset; i < offset + uint32_bytes; ++i) {
    value = value << 8 | static_cast<unsigned char>(text[i]);
  }
  return value;
}

}  // namespace

BeatsReader::Status BeatsReader::fail(std::string error) {
  error_ = std::move(error);
  return Status::need_more_data;
}

std::optional<BeatsFrame> BeatsReader::next() {
  BeatsFrame frame;
  Status status = Status::retry;
  while (status == Status::retry && error_.empty()) {
    const bool in_compressed = inflated_offset_ < inflated_.size();
    std::string_view input = in_compressed ? std::string_view(inflated_).substr(inflated_offset_)
                                           : std::string_view(buffer_).substr(buffer_offset_);
    const std::size_t size_before = input.size();
    status = parse_frame(input, in_compressed, frame);
    (in_compressed ? inflated_offset_ : buffer_offset_) += size_before - input.size();
    if (in_compressed && status == Status::need_more_data && error_.empty()) {
      status = fail("a compressed frame ends in the middle of another frame");
    }
  }
  if (inflated_offset_ == inflated_.size()) {
    std::string().swap(inflated_);  // Assignment would keep the capacity.
    inflated_offset_ = 0;
  }
  if (status != Status::frame) {
    buffer_.erase(0, std::exchange(buffer_offset_, 0));
    return std::nullopt;
  }
  return frame;
}

BeatsReader::Status BeatsReader::parse_frame(std::string_view& input,
                                             bool in_compressed,
                                             BeatsFrame& frame) {
  if (!input.empty() && input[0] != '2') {
    return fail(input[0] == '1' ? "the sender uses protocol version 1; vizor requires version 2"
                                : "the data is not in the Lumberjack protocol");
  }
  if (input.size() < frame_header_bytes + uint32_bytes) {
    return Status::need_more_data;
  }
  switch (input[1]) {
    case 'W':
      frame = BeatsWindow{load_big_endian32(input, frame_header_bytes)};
      if (load_big_endian32(input, frame_header_bytes) > window_max) {
        return fail(fmt::format("a window of {} documents exceeds the limit of {}",
                                load_big_endian32(input, frame_header_bytes),
                                window_max));
      }
      input.remove_prefix(frame_header_bytes + uint32_bytes);
      return Status::frame;
    case 'J':
      return parse_document(input, frame);
    case 'C':
      return parse_compressed(input, in_compressed);
    default:
      return fail("unknown Lumberjack frame type");
  }
}

BeatsReader::Status BeatsReader::parse_document(std::string_view& input, BeatsFrame& frame) {
  constexpr std::size_t payload_offset = frame_header_bytes + 2 * uint32_bytes;
  if (input.size() < payload_offset) {
    return Status::need_more_data;
  }
  const std::size_t length = load_big_endian32(input, frame_header_bytes + uint32_bytes);
  if (length > frame_bytes_max) {
    return fail(
        fmt::format("a document of {} bytes exceeds the limit of {}", length, frame_bytes_max));
  }
  if (input.size() < payload_offset + length) {
    return Status::need_more_data;
  }
  frame = BeatsDocument{.sequence = load_big_endian32(input, frame_header_bytes),
                        .json = std::string(input.substr(payload_offset, length))};
  input.remove_prefix(payload_offset + length);
  return Status::frame;
}

BeatsReader::Status BeatsReader::parse_compressed(std::string_view& input, bool in_compressed) {
  constexpr std::size_t payload_offset = frame_header_bytes + uint32_bytes;
  const std::size_t length = load_big_endian32(input, frame_header_bytes);
  if (in_compressed) {
    return fail("a compressed frame within a compressed frame");
  }
  if (length > frame_bytes_max) {
    return fail(fmt::format(
        "a compressed frame of {} bytes exceeds the limit of {}", length, frame_bytes_max));
  }
  if (input.size() < payload_offset + length) {
    return Status::need_more_data;
  }
  std::optional<std::string> inflated =
      inflate_zlib(input.substr(payload_offset, length),
                   std::min(inflated_bytes_max, decompressed_bytes_max(length)));
  if (!inflated) {
    return fail("a compressed frame is corrupt or too large");
  }
  inflated_ = std::move(*inflated);
  inflated_offset_ = 0;
  input.remove_prefix(payload_offset + length);
  return Status::retry;
}

}  // namespace graftd::viz::sources
