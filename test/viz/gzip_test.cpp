#include "viz/gzip.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests zlib decompression, incrementally and in one call.

namespace graftd::viz {

TEST_CASE("concatenated streams are inflated from chunks of any size") {
  // The output of each stream ends exactly at the end of a chunk.
  const std::string plain(128 << 10, 'x');
  const std::string compressed = zlib_compress(plain) + zlib_compress(plain);
  for (const std::size_t chunk_size : {std::size_t{1}, compressed.size() / 2, compressed.size()}) {
    CAPTURE(chunk_size);
    Inflater inflater(Inflater::Format::zlib);
    std::string out;
    bool ok = true;
    for (std::size_t offset = 0; ok && offset < compressed.size(); offset += chunk_size) {
      ok = inflater.write(compressed.substr(offset, chunk_size), [&](std::string_view bytes) {
        out += bytes;
        return true;
      });
    }
    CHECK(ok);
    CHECK(inflater.at_end());
    CHECK((out == plain + plain));
  }
}

TEST_CASE("a truncated, corrupt or oversized stream is rejected") {
  const std::string compressed = zlib_compress("hello");
  CHECK(inflate_zlib(compressed, 5) == "hello");
  CHECK_FALSE(inflate_zlib(compressed, 4));
  CHECK_FALSE(inflate_zlib(compressed.substr(0, compressed.size() - 1), 5));
  CHECK_FALSE(inflate_zlib(compressed + "garbage", 5));
  CHECK_FALSE(inflate_zlib("", 5));
}

}  // namespace graftd::viz
