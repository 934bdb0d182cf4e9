#include "net/password_hash.hpp"

#include <doctest/doctest.h>

using namespace graftd::net;
using namespace graftd;

TEST_CASE("a slow hash fits its secret alone, and is never the same twice") {
  // As Python's hashlib.scrypt makes it: what is on disks has to fit for ever.
  const std::string stored_hash =
      "scrypt$0123456789abcdef0123456789abcdef$"
      "2007f1c174a908df9003a78956a705c46bafd57f387d10a719e0d7411045e687";
  CHECK(verify_password("secret", stored_hash));
  CHECK(!verify_password("secreT", stored_hash));
  CHECK(!verify_password("", ""));
  CHECK(hash_password("secret") != hash_password("secret"));
}
