#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace graftd::http {

// Puts a chunked body together (RFC 9112 §7.1) from bytes that arrive piece by piece. Extensions
// and trailers are read over. Where a proxy could read another end of the body than we do, the body
// is refused: after a line break that is not CR and LF, a space around a length, a sign before it.
class ChunkedDecoder {
 public:
  enum class Status : std::uint8_t { incomplete, complete, malformed, too_large };

  // What extensions, trailers and leading zeros may have together; beyond it a body is malformed.
  static constexpr std::size_t overhead_bytes_max = 8 << 10;

  explicit ChunkedDecoder(std::size_t body_bytes_max = 0) : body_bytes_max_(body_bytes_max) {}

  // Appends to `body` what is in `bytes`, and removes from their front what it has read. When the
  // verdict is `complete`, the rest belongs to the next request. A chunk that would make the body
  // larger than it may be is refused by its announcement.
  Status decode(std::string_view& bytes, std::string& body);

 private:
  enum class State : std::uint8_t {
    size_begin,
    size,
    extension,
    size_lf,  // behind the CR
    data,
    data_cr,
    data_lf,
    trailer_begin,
    trailer,
    trailer_lf,
    final_lf,
  };

  Status consume(char c);
  Status consume_size_line(char c);
  Status consume_trailers(char c);
  Status begin_data();
  Status skip(char c);
  Status expect(char c, char expected, State next);

  std::size_t body_bytes_max_;
  std::size_t body_bytes_ = 0;         // with the chunk that is read now
  std::uint64_t chunk_remaining_ = 0;  // what is left of it
  std::size_t overhead_bytes_ = 0;
  State state_ = State::size_begin;
};

}  // namespace graftd::http
