#include "net/http/chunked_decoder.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

// Tests the decoder for HTTP/1.1 chunked request bodies.

using namespace graftd::http;
using namespace graftd;
using DecodeStatus = ChunkedDecoder::Status;

namespace {

constexpr std::size_t body_bytes_max = 20;

struct DecodeOutcome {
  DecodeStatus status = DecodeStatus::incomplete;
  std::string body;
  std::string remaining;
};

// Feeds `text` to a decoder `slice_bytes` at a time, until the decoder finishes or fails.
DecodeOutcome decode_in_slices(const std::string& text, std::size_t slice_bytes) {
  ChunkedDecoder decoder(body_bytes_max);
  DecodeOutcome outcome;
  for (std::size_t offset = 0; offset < text.size(); offset += slice_bytes) {
    std::string_view slice = std::string_view(text).substr(offset, slice_bytes);
    outcome.status = decoder.decode(slice, outcome.body);
    if (outcome.status != DecodeStatus::incomplete) {
      outcome.remaining =
          std::string(slice) + text.substr(std::min(offset + slice_bytes, text.size()));
      return outcome;
    }
  }
  return outcome;
}

DecodeStatus decode_status(const std::string& text) {
  return decode_in_slices(text, text.size()).status;
}

// Returns a one-byte chunked body whose overhead, as the decoder counts it, is `bytes`.
std::string with_overhead(std::size_t bytes) {
  constexpr std::size_t framing_bytes = 3;  // Two line endings and the size of the last chunk.
  return "1;" + std::string(bytes - framing_bytes, 'e') + "\r\na\r\n0\r\n\r\n";
}

}  // namespace

TEST_CASE("a chunked body is decoded however its input is split") {
  const std::string text =
      "3\r\nabc\r\n00A;name=\"value\"\r\n0123\r\n6789\r\n0\r\nTrailer: 1\r\nB: 2\r\n\r\nGET /";
  for (std::size_t slice_bytes = 1; slice_bytes <= text.size(); ++slice_bytes) {
    CAPTURE(slice_bytes);
    const DecodeOutcome outcome = decode_in_slices(text, slice_bytes);
    CHECK(outcome.status == DecodeStatus::complete);
    CHECK(outcome.body == "abc0123\r\n6789");
    CHECK(outcome.remaining == "GET /");
  }
}

TEST_CASE("chunk framing that a proxy could parse differently is malformed") {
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
    CHECK(decode_status(text) == DecodeStatus::malformed);
  }
}

TEST_CASE("a chunked body may reach the size limit but not exceed it") {
  CHECK(decode_status("14\r\n" + std::string(20, 'a') + "\r\n0\r\n\r\n") == DecodeStatus::complete);
  CHECK(decode_status("15\r\n") == DecodeStatus::too_large);
  CHECK(decode_status("13\r\n" + std::string(19, 'a') + "\r\n2\r\n") == DecodeStatus::too_large);
  CHECK(decode_status("ffffffffffffffff\r\n") == DecodeStatus::too_large);
  CHECK(decode_status("10000000000000001\r\na") == DecodeStatus::too_large);
}

TEST_CASE("chunk extensions, trailers and leading zeros share one size limit") {
  CHECK(decode_status(with_overhead(ChunkedDecoder::overhead_bytes_max)) == DecodeStatus::complete);
  CHECK(decode_status(with_overhead(ChunkedDecoder::overhead_bytes_max + 1)) ==
        DecodeStatus::malformed);
  const std::string zeros(ChunkedDecoder::overhead_bytes_max, '0');
  CHECK(decode_status(zeros + "1") == DecodeStatus::incomplete);
  CHECK(decode_status(zeros + "01") == DecodeStatus::malformed);
  CHECK(decode_status("0\r\nA: " + zeros) == DecodeStatus::malformed);
}
