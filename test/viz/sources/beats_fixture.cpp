#include "test/viz/sources/beats_fixture.hpp"

#include <doctest/doctest.h>
#include <zlib.h>

namespace graftd::test {
namespace {

std::string big_endian(std::uint32_t value) {
  std::string out;
  for (int shift = 24; shift >= 0; shift -= 8) {
    out += static_cast<char>(value >> static_cast<unsigned>(shift) & 0xffU);
  }
  return out;
}

}  // namespace

std::string beats_window(std::uint32_t count) { return "2W" + big_endian(count); }

std::string beats_document(std::uint32_t sequence, std::string_view json) {
  return "2J" + big_endian(sequence) + big_endian(static_cast<std::uint32_t>(json.size())) +
         std::string(json);
}

std::string beats_compressed(std::string_view frames) {
  uLongf size = ::compressBound(static_cast<uLong>(frames.size()));
  std::string compressed(size, '\0');
  constexpr int level = 3;  // Filebeat's compression level
  REQUIRE(::compress2(reinterpret_cast<Bytef*>(compressed.data()),
                      &size,
                      reinterpret_cast<const Bytef*>(frames.data()),
                      static_cast<uLong>(frames.size()),
                      level) == Z_OK);
  compressed.resize(size);
  return "2C" + big_endian(static_cast<std::uint32_t>(size)) + compressed;
}

std::string beats_ack(std::uint32_t sequence) { return "2A" + big_endian(sequence); }

}  // namespace graftd::test
