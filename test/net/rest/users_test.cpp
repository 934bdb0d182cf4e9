#include "net/rest/users.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

// Tests how requests are described in the audit log.

using namespace graftd::rest;

namespace graftd::test {

TEST_CASE("the audit log records a name in full, but only the ID of a token") {
  const auto describe = [](std::string path) {
    return describe_for_audit({.method = "DELETE", .path = std::move(path)});
  };
  const std::string secret(32, 'f');
  CHECK(describe("/v1/users/jane.doe") == "DELETE /v1/users/jane.doe");
  CHECK(describe("/v1/users/ab12." + secret) == "DELETE /v1/users/ab12");
  CHECK(describe("/v1/roles/ab12%2E" + secret) == "DELETE /v1/roles/ab12");
  CHECK(describe("/v1/tokens/ab12.fff") == "DELETE /v1/tokens/ab12");
  CHECK(describe("/v1/kv/a." + secret) == "DELETE /v1/kv/a." + secret);
}

}  // namespace graftd::test
