#include "cmd/migrate/target.hpp"

#include <doctest/doctest.h>

// Tests key_after(), which works on base64-encoded keys.

using namespace graftd::migrate;
using namespace graftd;

TEST_CASE("key_after appends a zero byte, which gives the next possible key") {
  CHECK(key_after("YQ==") == "YQA=");      // "a" and "a\0"
  CHECK(key_after("YWJj") == "YWJjAA==");  // "abc"
  CHECK(key_after("/w==") == "/wA=");      // "\xff", the highest byte
}
