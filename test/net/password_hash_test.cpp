#include "net/password_hash.hpp"

#include <doctest/doctest.h>

// Tests password hashing with scrypt.

using namespace graftd::net;
using namespace graftd;

TEST_CASE("a password hash matches only its password and has a random salt") {
  // This hash was computed with Python's hashlib.scrypt. Stored hashes must remain verifiable by
  // every later version.
  const std::string stored_hash =
      "scrypt$0123456789abcdef0123456789abcdef$"
      "2007f1c174a908df9003a78956a705c46bafd57f387d10a719e0d7411045e687";
  CHECK(verify_password("secret", stored_hash));
  CHECK(!verify_password("secreT", stored_hash));
  CHECK(!verify_password("", ""));
  CHECK(hash_password("secret") != hash_password("secret"));
}
