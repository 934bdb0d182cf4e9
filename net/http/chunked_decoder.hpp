#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace graftd {

// Puts a chunked body together (RFC 9112 §7.1) from bytes that arrive piece by piece. Extensions
// and trailers are read over. Where a proxy could read another end of the body than we do, the body
// is refused: after a line break that is not CR and LF, a space around a length, a sign before it.
class ChunkReader {
 public:
  enum class Verdict : std::uint8_t { incomplete, complete, malformed, too_large };

  // What extensions, trailers and leading zeros may have together; beyond it a body is malformed.
  static constexpr std::size_t extras_bytes_max = 8 << 10;

  explicit ChunkReader(std::size_t body_bytes_max = 0) : body_bytes_max_(body_bytes_max) {}

  // Appends to `body` what is in `bytes`, and removes from their front what it has read. When the
  // verdict is `complete`, the rest belongs to the next request. A chunk that would make the body
  // larger than it may be is refused by its announcement.
  Verdict read(std::string_view& bytes, std::string& body);

 private:
  enum class Place : std::uint8_t {
    size_begin,
    size,
    extension,
    size_feed,  // behind the CR
    data,
    data_return,
    data_feed,
    trailer_begin,
    trailer,
    trailer_feed,
    last_feed,
  };

  Verdict take(char c);
  Verdict take_in_size_line(char c);
  Verdict take_in_trailers(char c);
  Verdict begin_data();
  Verdict read_over(char c);
  Verdict expect(char c, char expected, Place next);

  std::size_t body_bytes_max_;
  std::size_t body_bytes_ = 0;  // with the chunk that is read now
  std::uint64_t size_ = 0;      // what is left of it
  std::size_t extras_bytes_ = 0;
  Place place_ = Place::size_begin;
};

}  // namespace graftd
