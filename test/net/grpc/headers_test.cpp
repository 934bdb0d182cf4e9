#include "net/grpc/headers.hpp"

#include "net/grpc/message_framing.hpp"
#include "net/http2/buffers.hpp"
#include "test/net/grpc/client.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests gRPC header values (grpc-timeout and grpc-message) and message framing.

using namespace graftd::grpc;
using namespace graftd;
using graftd::test::frame_message;

TEST_CASE("a grpc-timeout has at most eight digits and one of six units") {
  CHECK(parse_timeout("2951261u") == std::chrono::microseconds(2951261));
  CHECK(parse_timeout("5S") == std::chrono::seconds(5));
  CHECK(parse_timeout("2H") == std::chrono::hours(2));
  CHECK(parse_timeout("1500n") == std::chrono::microseconds(1));
  for (const char* text : {"", "S", "5", "-5S", "5s", "123456789S", "1.5S", "5 S"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_timeout(text).has_value());
  }
}

TEST_CASE("a status message is percent-encoded for the grpc-message header") {
  CHECK(encode_status_message("100 % \n\xc3\xa4") == "100 %25 %0A%C3%A4");
}

TEST_CASE("messages that arrive byte by byte are reassembled") {
  graftd::http2::InputBuffer input;
  std::string decoded;
  for (const char c : frame_message("one") + frame_message("")) {
    input.append({&c, 1});
    const auto prefix = parse_prefix(input.view(), 10);
    REQUIRE(prefix.has_value());
    const std::optional<std::size_t> size = *prefix;
    if (size && input.size() == prefix_bytes + *size) {
      decoded += "[" + std::string(input.view().substr(prefix_bytes)) + "]";
      input.consume(input.size());
    }
  }
  CHECK(decoded == "[one][]");
  CHECK(input.allocated_bytes() == 0);
}

TEST_CASE("an oversized or invalid message is rejected from its length prefix") {
  CHECK(parse_prefix(frame_message("eleven chars").substr(0, 5), 10).error().code ==
        StatusCode::resource_exhausted);
  CHECK(parse_prefix(std::string("\2\0\0\0\1x", 6), 10).error().code == StatusCode::internal);
}

TEST_CASE("a message can be sent in pieces, and its shared parts are released afterward") {
  const auto shared = std::make_shared<const std::string>("shared");
  graftd::http2::OutputBuffer output;
  std::string sent;
  output.begin_message(encode_prefix(16));
  for (int piece = 0; piece < 2; ++piece) {
    output.set_piece({.prefix = "<", .shared = {shared}, .suffix = ">"});
    CHECK(output.shared_bytes() == 6);
    while (!output.empty()) {
      std::array<std::uint8_t, 3> buffer{};
      const std::size_t size = output.copy_to(buffer);
      sent.append(buffer.begin(), buffer.begin() + size);
    }
    CHECK(shared.use_count() == 1);
  }
  CHECK(sent == frame_message("<shared><shared>"));
}
