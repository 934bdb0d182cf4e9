#include "cmd/migrate/target.hpp"

#include <doctest/doctest.h>

using namespace graftd::migrate;
using namespace graftd;

TEST_CASE("behind a key and the next there is room for no other, whatever bytes it has") {
  CHECK(key_after("YQ==") == "YQA=");      // "a" and "a\0"
  CHECK(key_after("YWJj") == "YWJjAA==");  // "abc"
  CHECK(key_after("/w==") == "/wA=");      // the last byte that there is
}
