#include "net/auth/password_hash.hpp"

#include <doctest/doctest.h>

// Tests password hashing with bcrypt.

using namespace graftd::net;
using namespace graftd;

TEST_CASE("a password hash matches only its password and has a random salt") {
  const std::string hash = hash_password("secret", 5);
  CHECK(hash.starts_with("$2a$05$"));
  CHECK(verify_password("secret", hash, bcrypt_cost_min));
  CHECK(!verify_password("secreT", hash, bcrypt_cost_min));
  CHECK(!verify_password("", "", bcrypt_cost_min));
  CHECK(hash_password("secret", 5) != hash);
}

TEST_CASE("a bcrypt hash is verified only up to the cost limit") {
  const std::string hash = "$2a$04$abcdefghijklmnopqrstuuw9htRp2KBKnWAyFgun72N8/yQLU3fbe";
  const std::string password = "p\xc3\xa4";
  CHECK(graftd::net::verify_password(password, hash, bcrypt_cost_min));
  CHECK_FALSE(graftd::net::verify_password("pa", hash, bcrypt_cost_min));
  CHECK_FALSE(graftd::net::verify_password(password + '\0' + "more", hash, bcrypt_cost_min));
  CHECK(graftd::is_supported_bcrypt("$2a$14" + hash.substr(6)));
  CHECK_FALSE(graftd::is_supported_bcrypt("$2a$15" + hash.substr(6)));
  CHECK_FALSE(graftd::is_supported_bcrypt(hash.substr(0, 59)));
  CHECK_FALSE(graftd::net::verify_password(password, "$2a$31" + hash.substr(6), bcrypt_cost_min));
}
