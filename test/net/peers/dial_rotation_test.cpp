#include "net/peers/dial_rotation.hpp"

#include <doctest/doctest.h>

namespace graftd::peers {

TEST_CASE("the failures of a peer's addresses are reported once per round") {
  DialRotation rotation({"a:1", "b:1"});
  CHECK_FALSE(rotation.on_failure(DialError::certificate, "expired", true));
  CHECK(rotation.address() == "b:1");
  const std::optional<DialFailure> first =
      rotation.on_failure(DialError::refused, "refused", false);
  REQUIRE(first);
  CHECK(first->was_rejected);
  CHECK(first->error == DialError::certificate);
  CHECK(first->reasons == "expired; b:1: refused");

  CHECK_FALSE(rotation.on_failure(DialError::refused, "refused", false));
  const std::optional<DialFailure> second = rotation.on_failure(DialError::reset, "reset", false);
  REQUIRE(second);
  CHECK_FALSE(second->was_rejected);
  CHECK(second->error == DialError::reset);
}

TEST_CASE("after a success, dialing begins again at the first address") {
  DialRotation rotation({"a:1", "b:1"});
  rotation.on_failure(DialError::refused, "refused", false);
  CHECK_FALSE(rotation.is_first_attempt());
  rotation.on_success();
  CHECK(rotation.is_first_attempt());
  CHECK(rotation.address() == "a:1");
}

}  // namespace graftd::peers
