#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace graftd::http {

// Incrementally decodes one request body in the chunked transfer coding (RFC 9112 §7.1). Chunk
// extensions and trailers are skipped. To prevent request smuggling, the decoder rejects any input
// that a proxy might frame differently: a line ending other than CRLF, whitespace around a chunk
// size, or a sign before the size.
class ChunkedDecoder {
 public:
  // The result of decode(). `incomplete` means that more input is needed, and `too_large` that the
  // body would exceed its size limit. Every value except `incomplete` is final.
  enum class Status : std::uint8_t { incomplete, complete, malformed, too_large };

  // Maximum combined size of the chunk extensions, trailers and leading zeros of one body. A body
  // that exceeds it is malformed.
  static constexpr std::size_t overhead_bytes_max = 8 << 10;

  // Creates a decoder that accepts at most `body_bytes_max` decoded bytes. With 0, only an empty
  // body is accepted.
  explicit ChunkedDecoder(std::size_t body_bytes_max = 0) : body_bytes_max_(body_bytes_max) {}

  // Appends the data decoded from `bytes` to `body` and removes the consumed input from the front
  // of `bytes`. If the result is `complete`, the remaining input belongs to the next request.
  // Returns `too_large` as soon as a chunk size announces too much, before the data arrives. Do not
  // call it again after a result other than `incomplete`.
  Status decode(std::string_view& bytes, std::string& body);

 private:
  // The part of the encoding that the next input byte belongs to.
  enum class State : std::uint8_t {
    size_begin,
    size,
    extension,
    size_lf,  // The LF that ends the chunk size line.
    data,
    data_cr,
    data_lf,
    trailer_begin,
    trailer,
    trailer_lf,
    final_lf,
  };

  // Advances the state machine by one byte of framing, that is, any byte except chunk data.
  Status consume(char c);
  Status consume_size_line(char c);
  Status consume_trailers(char c);
  Status begin_data();
  // Validates a byte that is not needed and counts it toward overhead_bytes_max.
  Status skip(char c);
  Status expect(char c, char expected, State next);

  std::size_t body_bytes_max_;
  std::size_t body_bytes_ = 0;         // Sum of the chunk sizes, including the current chunk.
  std::uint64_t chunk_remaining_ = 0;  // Bytes of the current chunk that are still to be read.
  std::size_t overhead_bytes_ = 0;
  State state_ = State::size_begin;
};

}  // namespace graftd::http
