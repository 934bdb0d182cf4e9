#include "net/peers/frame.hpp"

#include "core/base/ensure.hpp"
#include "core/hash/digest.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <limits>

namespace graftd::peers {

namespace {

constexpr std::size_t buffer_bytes_min = std::size_t{64} << 10;
// A buffer that a large frame has grown beyond this size is freed once it is empty. Full
// AppendEntries messages stay below it, so sustained replication reuses one buffer.
constexpr std::size_t retained_buffer_bytes_max = std::size_t{4} << 20;
constexpr std::size_t space_bytes_min = std::size_t{4} << 10;

void put_u32(std::uint32_t value, char* out) {
  for (int byte = 0; byte < 4; ++byte) {
    out[byte] = static_cast<char>(value >> (8 * byte));
  }
}

std::uint32_t get_u32(const char* in) {
  std::uint32_t value = 0;
  for (int byte = 0; byte < 4; ++byte) {
    value |= std::uint32_t{static_cast<unsigned char>(in[byte])} << (8 * byte);
  }
  return value;
}

}  // namespace

std::uint32_t frame_checksum(std::string_view bytes) {
  return static_cast<std::uint32_t>(hash_content(bytes).value);
}

std::size_t begin_frame(std::string& out) {
  const std::size_t start = out.size();
  out.append(frame_header_bytes, '\0');
  return start;
}

void finish_frame(std::string& out, std::size_t start) {
  const std::string_view payload = std::string_view(out).substr(start + frame_header_bytes);
  ensure(payload.size() <= std::numeric_limits<std::uint32_t>::max(),
         "a frame's payload length fits in 32 bits");
  char* header = out.data() + start;
  put_u32(static_cast<std::uint32_t>(payload.size()), header);
  put_u32(frame_checksum(payload), header + 4);
  put_u32(frame_checksum({header, 8}), header + 8);
}

void append_frame(std::string_view payload, std::string& out) {
  const std::size_t start = begin_frame(out);
  out.append(payload);
  finish_frame(out, start);
}

std::span<char> FrameDecoder::input_buffer() {
  if (begin_ == end_) {
    begin_ = 0;
    end_ = 0;
    if (buffer_.size() > retained_buffer_bytes_max) {
      std::string().swap(buffer_);  // Assignment would keep the capacity.
    }
  }
  if (buffer_.size() - end_ < space_bytes_min && begin_ > 0) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  if (buffer_.size() - end_ < space_bytes_min) {
    buffer_.resize(std::max(buffer_bytes_min, buffer_.size() * 2));
  }
  return {buffer_.data() + end_, buffer_.size() - end_};
}

void FrameDecoder::commit_input(std::size_t bytes) {
  ensure(bytes <= buffer_.size() - end_,
         "commit_input() does not exceed the size of input_buffer()");
  end_ += bytes;
}

bool FrameDecoder::check_header() {
  const char* header = buffer_.data() + begin_;
  if (frame_checksum({header, 8}) != get_u32(header + 8)) {
    error_ = "corrupt stream: frame header checksum mismatch";
  } else if (get_u32(header) > payload_bytes_max_) {
    error_ = fmt::format(
        "a frame of {} bytes is longer than the limit of {}", get_u32(header), payload_bytes_max_);
  }
  header_checked_ = !error_;
  return header_checked_;
}

std::optional<std::string_view> FrameDecoder::next() {
  if (error_ || end_ - begin_ < frame_header_bytes) {
    return std::nullopt;
  }
  if (!header_checked_ && !check_header()) {
    return std::nullopt;
  }
  const char* header = buffer_.data() + begin_;
  const std::size_t length = get_u32(header);
  if (end_ - begin_ - frame_header_bytes < length) {
    return std::nullopt;
  }
  const std::string_view payload(header + frame_header_bytes, length);
  if (frame_checksum(payload) != get_u32(header + 4)) {
    error_ = "corrupt stream: frame payload checksum mismatch";
    return std::nullopt;
  }
  begin_ += frame_header_bytes + length;
  header_checked_ = false;
  return payload;
}

}  // namespace graftd::peers
