#include "net/password_hash.hpp"

#include "core/ensure.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>
#include <cstdint>
#include <span>

namespace graftd {
namespace {

using Hash = std::array<unsigned char, 32>;

constexpr std::string_view scheme = "scrypt$";
constexpr std::size_t random_bytes = 16;

std::string hex_of(std::span<const unsigned char> bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : bytes) {
    text += digits[byte / 16U];
    text += digits[byte % 16U];
  }
  return text;
}

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string hash_with_salt(std::string_view secret, std::string_view salt) {
  constexpr std::uint64_t cost = 1 << 15;
  constexpr std::uint64_t block_size = 8;
  constexpr std::uint64_t bytes_max = 64 << 20;
  Hash hash{};
  const int done = EVP_PBE_scrypt(secret.data(),
                                  secret.size(),
                                  bytes_of(salt),
                                  salt.size(),
                                  cost,
                                  block_size,
                                  1,
                                  bytes_max,
                                  hash.data(),
                                  hash.size());
  ensure(done == 1, "there is memory for scrypt");
  return std::string(scheme) + std::string(salt) + "$" + hex_of(hash);
}

}  // namespace

std::string random_secret() {
  std::array<unsigned char, random_bytes> bytes{};
  ensure(RAND_bytes(bytes.data(), bytes.size()) == 1, "the system gives random numbers");
  return hex_of(bytes);
}

std::uint64_t secure_random_number() {
  return std::stoull(random_secret().substr(0, 16), nullptr, 16);
}

bool same_secret(std::string_view one, std::string_view other) {
  return one.size() == other.size() && CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

std::string sha256(std::string_view text) {
  Hash hash{};
  const int done =
      EVP_Digest(text.data(), text.size(), hash.data(), nullptr, EVP_sha256(), nullptr);
  ensure(done == 1, "OpenSSL has SHA-256");
  return hex_of(hash);
}

std::string slow_hash(std::string_view secret) { return hash_with_salt(secret, random_secret()); }

bool fits_slow_hash(std::string_view secret, std::string_view hash) {
  // As slow where there is none: the time does not tell who is a user.
  const std::string_view salt =
      hash.starts_with(scheme) ? hash.substr(scheme.size(), 2 * random_bytes) : scheme;
  return same_secret(hash_with_salt(secret, salt), hash);
}

}  // namespace graftd
