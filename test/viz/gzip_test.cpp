#include "viz/gzip.hpp"

#include <doctest/doctest.h>

#include <string>

namespace graftd::viz {

TEST_CASE("concatenated streams are inflated from pieces of any size") {
  // The output of each stream ends exactly at the end of a chunk.
  const std::string plain(128 << 10, 'x');
  const std::string packed = pack(plain) + pack(plain);
  for (const std::size_t piece : {std::size_t{1}, packed.size() / 2, packed.size()}) {
    CAPTURE(piece);
    Inflater inflater(Inflater::Format::zlib);
    std::string out;
    bool ok = true;
    for (std::size_t at = 0; ok && at < packed.size(); at += piece) {
      ok = inflater.write(packed.substr(at, piece), [&](std::string_view bytes) {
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
  const std::string packed = pack("hello");
  CHECK(inflate_zlib(packed, 5) == "hello");
  CHECK_FALSE(inflate_zlib(packed, 4));
  CHECK_FALSE(inflate_zlib(packed.substr(0, packed.size() - 1), 5));
  CHECK_FALSE(inflate_zlib(packed + "garbage", 5));
  CHECK_FALSE(inflate_zlib("", 5));
}

}  // namespace graftd::viz
