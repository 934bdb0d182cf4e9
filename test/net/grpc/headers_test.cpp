#include "net/grpc/headers.hpp"

#include "net/grpc/message_framing.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests gRPC header values (grpc-timeout and grpc-message) and message framing.

using namespace graftd::grpc;
using namespace graftd;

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
  const std::string frames = frame_message("one") + frame_message("");
  MessageDecoder decoder;
  std::string decoded;
  for (const char c : frames) {
    decoder.feed({&c, 1});
    const auto next = decoder.next(10);
    REQUIRE_FALSE(std::holds_alternative<Status>(next));
    if (const auto* message = std::get_if<std::string>(&next)) {
      decoded += "[" + *message + "]";
    }
  }
  CHECK(decoded == "[one][]");
  CHECK(decoder.size() == 0);
}

TEST_CASE("an oversized or compressed message is rejected from its length prefix") {
  MessageDecoder large;
  large.feed(frame_message("eleven chars").substr(0, 5));
  CHECK(std::get<Status>(large.next(10)).code == StatusCode::resource_exhausted);
  MessageDecoder compressed;
  compressed.feed(std::string("\1\0\0\0\1x", 6));
  CHECK(std::get<Status>(compressed.next(10)).code == StatusCode::unimplemented);
}
