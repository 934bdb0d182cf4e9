#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

struct z_stream_s;

namespace graftd::viz {

// Decompresses one or more concatenated streams that arrive in pieces of any size.
class Inflater {
 public:
  enum class Format : std::uint8_t {
    gzip,  // RFC 1952
    zlib,  // RFC 1950
  };

  // Receives decompressed bytes, which are valid only during the call. Returns false to abort.
  using Sink = std::function<bool(std::string_view bytes)>;

  explicit Inflater(Format format);
  ~Inflater();
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  // Decompresses `input` and passes the output to `sink` in chunks. Returns false if the input is
  // corrupt or the sink aborts; do not call write() again after that.
  bool write(std::string_view input, const Sink& sink);

  // Returns true if the input so far ends exactly at the end of a stream.
  bool at_end() const { return at_end_; }

 private:
  std::unique_ptr<z_stream_s> stream_;
  std::string chunk_;
  bool initialized_ = false;
  bool at_end_ = false;
};

// Whether a body begins as a gzip member does.
bool looks_like_gzip(std::string_view body);

// What so many packed bytes of events may become. They are packed to a tenth or a thirtieth; what
// grows more was made to do harm, but for a little that does none.
constexpr std::size_t decompressed_bytes_max(std::size_t compressed_bytes) {
  constexpr std::size_t ratio_max = 100;
  constexpr std::size_t allowance_bytes = 1 << 20;
  return allowance_bytes + ratio_max * compressed_bytes;
}

enum class GzipError : std::uint8_t {
  corrupt,    // or cut off
  too_large,  // it holds more than `bytes_max`; the rest was not looked at
};

// One or more gzip members.
std::variant<std::string, GzipError> decompress_gzip(std::string_view body, std::size_t bytes_max);
// Nothing when they are bad.
std::optional<std::string> gunzip(std::string_view body, std::size_t bytes_max);
// The same for zlib's own format (RFC 1950).
std::optional<std::string> inflate_zlib(std::string_view body, std::size_t bytes_max);

// For memory of our own: quick rather than small, and what was packed is unpacked again.
std::string zlib_compress(std::string_view bytes);
// `size`: of what was packed.
std::string zlib_decompress(std::string_view compressed, std::size_t size);

}  // namespace graftd::viz
