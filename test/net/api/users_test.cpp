#include "net/api/users.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace graftd::test {

TEST_CASE("the audit tells a name whole, and of a token only its id") {
  const auto told = [](std::string path) {
    return audit_text_of({.method = "DELETE", .path = std::move(path)});
  };
  const std::string secret(32, 'f');
  CHECK(told("/v1/users/jane.doe") == "DELETE /v1/users/jane.doe");
  CHECK(told("/v1/users/ab12." + secret) == "DELETE /v1/users/ab12");
  CHECK(told("/v1/roles/ab12%2E" + secret) == "DELETE /v1/roles/ab12");
  CHECK(told("/v1/tokens/ab12.fff") == "DELETE /v1/tokens/ab12");
  CHECK(told("/v1/kv/a." + secret) == "DELETE /v1/kv/a." + secret);
}

}  // namespace graftd::test
