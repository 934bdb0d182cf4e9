#include "viz/sources/beats_reader.hpp"

#include "test/viz/sources/beats_fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

// Tests BeatsReader, the parser of the Lumberjack v2 protocol that Filebeat uses.

using namespace graftd::viz::sources;
using namespace graftd::test;

namespace {

struct BeatsResult {
  std::vector<BeatsFrame> frames;
  std::string error;
};

BeatsResult parse_in_chunks(const std::string& bytes, std::size_t chunk_size) {
  BeatsReader reader;
  BeatsResult result;
  for (std::size_t at = 0; at < bytes.size() && result.error.empty(); at += chunk_size) {
    reader.feed(std::string_view(bytes).substr(at, chunk_size));
    while (auto frame = reader.next()) {
      result.frames.push_back(std::move(*frame));
    }
    result.error = reader.error();
  }
  return result;
}

std::string parse_error_of(const std::string& bytes) {
  return parse_in_chunks(bytes, bytes.size()).error;
}

bool mentions(const std::string& error, const std::string& needle) {
  return error.find(needle) != std::string::npos;
}

}  // namespace

TEST_CASE("window, document and compressed frames are parsed from chunks of any size") {
  const std::string inside = beats_document(2, R"({"b":2})") + beats_document(3, R"({"c":3})");
  const std::string bytes = beats_window(3) + beats_document(1, R"({"a":1})") +
                            beats_compressed(inside) + beats_window(0) + beats_window(1) +
                            beats_compressed(beats_document(1, "{}"));
  const std::vector<BeatsFrame> expected = {BeatsWindow{3},
                                            BeatsDocument{1, R"({"a":1})"},
                                            BeatsDocument{2, R"({"b":2})"},
                                            BeatsDocument{3, R"({"c":3})"},
                                            BeatsWindow{0},
                                            BeatsWindow{1},
                                            BeatsDocument{1, "{}"}};
  for (std::size_t chunk_size = 1; chunk_size <= bytes.size(); ++chunk_size) {
    const BeatsResult result = parse_in_chunks(bytes, chunk_size);
    CHECK(result.error.empty());
    CHECK(result.frames == expected);
  }
}

TEST_CASE("a window in Filebeat's wire format is parsed byte by byte") {
  // 2W 00000001 2J 00000001 00000002 {}
  const std::string bytes(
      "2W\0\0\0\1"
      "2J\0\0\0\1\0\0\0\2{}",
      18);
  const BeatsResult result = parse_in_chunks(bytes, 1);
  CHECK(result.frames == std::vector<BeatsFrame>{BeatsWindow{1}, BeatsDocument{1, "{}"}});
}

TEST_CASE("malicious input and other protocols fail with a descriptive error") {
  CHECK(mentions(parse_error_of("GET / HTTP/1.1\r\n\r\n"), "not in the Lumberjack protocol"));
  CHECK(mentions(parse_error_of("\x16\x03\x01\x02"), "not in the Lumberjack protocol"));
  CHECK(mentions(parse_error_of(std::string("1D\0\0\0\1\0\0\0\1", 10)), "version 1"));
  CHECK(mentions(parse_error_of("2X0000"), "unknown Lumberjack frame"));
  CHECK(mentions(parse_error_of("2W\xff\xff\xff\xff"), "exceeds the limit"));
  CHECK(mentions(parse_error_of("2J" + std::string("\0\0\0\1", 4) + "\x7f\xff\xff\xff"),
                 "exceeds the limit"));
  CHECK(mentions(parse_error_of("2C\x7f\xff\xff\xff"), "exceeds the limit"));
  CHECK(mentions(parse_error_of("2C" + std::string("\0\0\0\5", 4) + "hello"), "corrupt"));
}

TEST_CASE("a compressed frame must contain only complete, uncompressed frames") {
  CHECK(mentions(parse_error_of(beats_compressed(beats_document(1, "{}").substr(0, 9))),
                 "in the middle"));
  CHECK(mentions(parse_error_of(beats_compressed(beats_compressed(beats_document(1, "{}")))),
                 "within a compressed frame"));
  CHECK(parse_error_of(beats_compressed("")).empty());
}

TEST_CASE("a compression bomb is rejected") {
  const std::string bomb = beats_compressed(std::string(BeatsReader::inflated_bytes_max + 1, '2'));
  CHECK(bomb.size() < 1 << 20);
  CHECK(mentions(parse_error_of(bomb), "too large"));
}

TEST_CASE("the window and frame size limits are exact") {
  CHECK(parse_error_of(beats_window(BeatsReader::window_max)).empty());
  CHECK_FALSE(parse_error_of(beats_window(BeatsReader::window_max + 1)).empty());
  const std::string largest(BeatsReader::frame_bytes_max, ' ');
  CHECK(parse_in_chunks(beats_document(1, largest), 1 << 20).frames.size() == 1);
  CHECK_FALSE(parse_error_of(beats_document(1, largest + " ")).empty());
}
