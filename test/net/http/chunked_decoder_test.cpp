#include "net/http/chunked_decoder.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace graftd;
using Verdict = ChunkReader::Verdict;

namespace {

constexpr std::size_t body_bytes_max = 20;

struct Outcome {
  Verdict verdict = Verdict::incomplete;
  std::string body;
  std::string rest;
};

Outcome read_in_pieces(const std::string& text, std::size_t piece_bytes) {
  ChunkReader reader(body_bytes_max);
  Outcome outcome;
  for (std::size_t at = 0; at < text.size(); at += piece_bytes) {
    std::string_view piece = std::string_view(text).substr(at, piece_bytes);
    outcome.verdict = reader.read(piece, outcome.body);
    if (outcome.verdict != Verdict::incomplete) {
      outcome.rest = std::string(piece) + text.substr(std::min(at + piece_bytes, text.size()));
      return outcome;
    }
  }
  return outcome;
}

Verdict verdict_of(const std::string& text) { return read_in_pieces(text, text.size()).verdict; }

std::string with_extras(std::size_t bytes) {
  constexpr std::size_t others = 3;  // two ends of lines, and the last length
  return "1;" + std::string(bytes - others, 'e') + "\r\na\r\n0\r\n\r\n";
}

}  // namespace

TEST_CASE("a body in chunks is put together however it is cut into pieces") {
  const std::string text =
      "3\r\nabc\r\n00A;name=\"value\"\r\n0123\r\n6789\r\n0\r\nTrailer: 1\r\nB: 2\r\n\r\nGET /";
  for (std::size_t piece_bytes = 1; piece_bytes <= text.size(); ++piece_bytes) {
    CAPTURE(piece_bytes);
    const Outcome outcome = read_in_pieces(text, piece_bytes);
    CHECK(outcome.verdict == Verdict::complete);
    CHECK(outcome.body == "abc0123\r\n6789");
    CHECK(outcome.rest == "GET /");
  }
}

TEST_CASE("what a proxy could read otherwise is no chunk") {
  const std::vector<std::string> texts = {"\r\n",
                                          ";a\r\n",
                                          " 1\r\na\r\n",
                                          "1 \r\na\r\n",
                                          "+1\r\na\r\n",
                                          "-1\r\na\r\n",
                                          "0x1\r\na\r\n",
                                          "1\na\n0\n\n",
                                          "1\r\r\na",
                                          "1;a\nb\r\na\r\n",
                                          "1;a\rb\r\na\r\n",
                                          "1\r\nab\r\n",
                                          "1\r\na\n0\r\n\r\n",
                                          "0\r\n\n",
                                          "0\r\nA: 1\n\r\n",
                                          "0\r\nA: 1\rB\r\n\r\n",
                                          std::string("0\r\nA: \0\r\n\r\n", 11)};
  for (const std::string& text : texts) {
    CAPTURE(text);
    CHECK(verdict_of(text) == Verdict::malformed);
  }
}

TEST_CASE("a body in chunks may have its limit and not a byte more") {
  CHECK(verdict_of("14\r\n" + std::string(20, 'a') + "\r\n0\r\n\r\n") == Verdict::complete);
  CHECK(verdict_of("15\r\n") == Verdict::too_large);
  CHECK(verdict_of("13\r\n" + std::string(19, 'a') + "\r\n2\r\n") == Verdict::too_large);
  CHECK(verdict_of("ffffffffffffffff\r\n") == Verdict::too_large);
  CHECK(verdict_of("10000000000000001\r\na") == Verdict::too_large);
}

TEST_CASE("extensions, trailers and leading zeros have a limit in common") {
  CHECK(verdict_of(with_extras(ChunkReader::extras_bytes_max)) == Verdict::complete);
  CHECK(verdict_of(with_extras(ChunkReader::extras_bytes_max + 1)) == Verdict::malformed);
  const std::string many(ChunkReader::extras_bytes_max, '0');
  CHECK(verdict_of(many + "1") == Verdict::incomplete);
  CHECK(verdict_of(many + "01") == Verdict::malformed);
  CHECK(verdict_of("0\r\nA: " + many) == Verdict::malformed);
}
