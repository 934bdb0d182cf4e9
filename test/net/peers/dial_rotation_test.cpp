#include "net/peers/dial_rotation.hpp"

#include <doctest/doctest.h>

namespace graftd::peers {

TEST_CASE("the failures of a peer's addresses are reported once per round") {
  DialRotation rotation({"a:1", "b:1"});
  CHECK(rotation.advance(DialError::certificate, "expired", true));
  CHECK(rotation.address() == "b:1");
  const auto first = rotation.advance(DialError::refused, "refused", false);
  REQUIRE_FALSE(first);
  CHECK(first.error().was_rejected);
  CHECK(first.error().error == DialError::certificate);
  CHECK(first.error().reasons == "expired; b:1: refused");

  CHECK(rotation.advance(DialError::refused, "refused", false));
  const auto second = rotation.advance(DialError::reset, "reset", false);
  REQUIRE_FALSE(second);
  CHECK_FALSE(second.error().was_rejected);
  CHECK(second.error().error == DialError::reset);
}

TEST_CASE("after a success, dialing begins again at the first address") {
  DialRotation rotation({"a:1", "b:1"});
  CHECK(rotation.advance(DialError::refused, "refused", false));
  CHECK_FALSE(rotation.is_first_attempt());
  rotation.on_success();
  CHECK(rotation.is_first_attempt());
  CHECK(rotation.address() == "a:1");
}

}  // namespace graftd::peers
