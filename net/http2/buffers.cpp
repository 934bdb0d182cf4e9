#include "net/http2/buffers.hpp"

#include <algorithm>
#include <cstring>
#include <tuple>
#include <utility>

namespace graftd::http2 {

void InputBuffer::append(std::string_view bytes) { bytes_ += bytes; }

void InputBuffer::consume(std::size_t count) {
  offset_ += count;
  if (offset_ > size()) {
    std::string(view()).swap(bytes_);
    offset_ = 0;
  }
}

void InputBuffer::reserve(std::size_t count) {
  std::string larger;
  larger.reserve(count);
  larger += view();
  bytes_.swap(larger);
  offset_ = 0;
}

void OutputBuffer::begin_message(std::span<const std::uint8_t> prefix) {
  std::ranges::copy_backward(prefix, prefix_.end());
  prefix_left_ = static_cast<std::uint8_t>(prefix.size());
}

void OutputBuffer::set_piece(net::OutputParts piece) {
  piece_ = std::move(piece);
  shared_bytes_ = piece_.shared_size();
  piece_left_ = piece_.prefix.size() + shared_bytes_ + piece_.suffix.size();
  part_index_ = 0;
  part_offset_ = 0;
}

std::string_view OutputBuffer::part(std::size_t index) const {
  if (index == 0) {
    return piece_.prefix;
  }
  return index <= piece_.shared.size() ? *piece_.shared[index - 1] : piece_.suffix;
}

std::size_t OutputBuffer::copy_to(std::span<std::uint8_t> buffer) {
  std::size_t copied = 0;
  while (prefix_left_ > 0 && copied < buffer.size()) {
    buffer[copied++] = prefix_[prefix_bytes_max - prefix_left_--];
  }
  while (piece_left_ > 0 && copied < buffer.size()) {
    const std::string_view rest = part(part_index_).substr(part_offset_);
    const std::size_t count = std::min(rest.size(), buffer.size() - copied);
    std::memcpy(buffer.data() + copied, rest.data(), count);
    copied += count;
    piece_left_ -= count;
    part_offset_ += count;
    if (count == rest.size()) {
      ++part_index_;
      part_offset_ = 0;
    }
  }
  if (piece_left_ == 0) {
    // Assigning an empty string would keep the allocation.
    std::ignore = std::exchange(piece_, {});
    shared_bytes_ = 0;
  }
  return copied;
}

std::size_t OutputBuffer::owned_bytes() const {
  return piece_left_ == 0 ? 0
                          : piece_.prefix.capacity() + piece_.suffix.capacity() +
                                piece_.shared.capacity() * sizeof(net::SharedOutput);
}

}  // namespace graftd::http2
