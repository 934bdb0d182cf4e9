#pragma once

#include <cstdint>
#include <string>
#include <string_view>

// Passwords, and the secrets of tokens. Any thread may call these.

namespace graftd::net {

// 128 bits that nobody can guess, as 32 hex digits.
std::string random_secret();

// Returns 64 bits from the same cryptographic generator.
std::uint64_t secure_random_number();

// Takes as long wherever they differ.
bool constant_time_equal(std::string_view a, std::string_view b);

// FIPS 180-4, as 64 hex digits.
std::string sha256(std::string_view text);

// What is kept of a secret: "scrypt$SALT$HASH" (RFC 7914; N = 2^15, r = 8, p = 1). Both take 32 MiB
// and a tenth of a second, and so does each guess of who has stolen one.
std::string hash_password(std::string_view secret);
bool verify_password(std::string_view secret, std::string_view hash);

}  // namespace graftd::net
