#pragma once

#include "net/clients/output_parts.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace graftd::http2 {

// The received bytes of one stream that have not been passed to its handler. Messages are read in
// place. An empty buffer holds no memory.
class InputBuffer {
 public:
  void append(std::string_view bytes);
  // Removes the first `count` bytes, in amortized constant time.
  void consume(std::size_t count);
  // Allocates room for `count` bytes, including those that are already buffered.
  void reserve(std::size_t count);

  std::string_view view() const { return std::string_view(bytes_).substr(offset_); }

  std::size_t size() const { return bytes_.size() - offset_; }

  bool empty() const { return size() == 0; }

  std::size_t allocated_bytes() const { return bytes_.empty() ? 0 : bytes_.capacity(); }

 private:
  std::string bytes_;
  std::size_t offset_ = 0;
};

// The response bytes of one stream that have not been passed to nghttp2. The prefix and the content
// are supplied separately, so the content of a large message can be supplied in several pieces.
class OutputBuffer {
 public:
  static constexpr std::size_t prefix_bytes_max = 8;

  // Queues the prefix of a message, such as its length. Requires: empty(), and `prefix` has at most
  // prefix_bytes_max bytes.
  void begin_message(std::span<const std::uint8_t> prefix);
  // Queues the next bytes of the message. Requires: the previous piece has been copied.
  void set_piece(net::OutputParts piece);
  // Copies as many bytes as fit into `buffer` and returns their number. Frees the piece once it has
  // been copied completely.
  std::size_t copy_to(std::span<std::uint8_t> buffer);

  std::size_t size() const { return prefix_left_ + piece_left_; }

  bool empty() const { return size() == 0; }

  // Returns the memory that only this buffer holds, in bytes.
  std::size_t owned_bytes() const;

  // Returns the size of the parts that other connections may also hold, in bytes.
  std::size_t shared_bytes() const { return shared_bytes_; }

 private:
  std::string_view part(std::size_t index) const;

  std::array<std::uint8_t, prefix_bytes_max> prefix_{};
  std::uint8_t prefix_left_ = 0;
  net::OutputParts piece_;
  std::size_t piece_left_ = 0;
  std::size_t shared_bytes_ = 0;
  std::size_t part_index_ = 0;   // The argument of part() for the next byte.
  std::size_t part_offset_ = 0;  // The position of the next byte in that part.
};

}  // namespace graftd::http2
