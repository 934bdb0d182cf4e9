#include "net/grpc/headers.hpp"

#include "net/grpc/message_framing.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace graftd;

TEST_CASE("a timeout has eight digits at most, and one of six units") {
  CHECK(parse_grpc_timeout("2951261u") == std::chrono::microseconds(2951261));
  CHECK(parse_grpc_timeout("5S") == std::chrono::seconds(5));
  CHECK(parse_grpc_timeout("2H") == std::chrono::hours(2));
  CHECK(parse_grpc_timeout("1500n") == std::chrono::microseconds(1));
  for (const char* wrong : {"", "S", "5", "-5S", "5s", "123456789S", "1.5S", "5 S"}) {
    CAPTURE(wrong);
    CHECK_FALSE(parse_grpc_timeout(wrong).has_value());
  }
}

TEST_CASE("a status can say anything in a header") {
  CHECK(encode_grpc_message("100 % \n\xc3\xa4") == "100 %25 %0A%C3%A4");
}

TEST_CASE("messages are put together from whatever pieces they come in") {
  const std::string both = frame_grpc_message("one") + frame_grpc_message("");
  GrpcMessages messages;
  std::string heard;
  for (const char c : both) {
    messages.add({&c, 1});
    const auto next = messages.next(10);
    REQUIRE_FALSE(std::holds_alternative<GrpcStatus>(next));
    if (const auto* message = std::get_if<std::string>(&next)) {
      heard += "[" + *message + "]";
    }
  }
  CHECK(heard == "[one][]");
  CHECK(messages.size() == 0);
}

TEST_CASE("a message that is too large, or compressed, is refused by its first bytes") {
  GrpcMessages large;
  large.add(frame_grpc_message("eleven chars").substr(0, 5));
  CHECK(std::get<GrpcStatus>(large.next(10)).code == GrpcCode::resource_exhausted);
  GrpcMessages packed;
  packed.add(std::string("\1\0\0\0\1x", 6));
  CHECK(std::get<GrpcStatus>(packed.next(10)).code == GrpcCode::unimplemented);
}
