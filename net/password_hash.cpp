#include "net/password_hash.hpp"

#include "core/ensure.hpp"

#include <fmt/core.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>
#include <cstdint>
#include <span>

namespace graftd::net {
namespace {

using Hash = std::array<unsigned char, 32>;

constexpr std::string_view scheme = "scrypt$";
constexpr std::size_t random_secret_bytes = 16;

std::string to_hex(std::span<const unsigned char> bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : bytes) {
    text += digits[byte / 16U];
    text += digits[byte % 16U];
  }
  return text;
}

const unsigned char* as_unsigned_bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string hash_with_salt(std::string_view secret, std::string_view salt) {
  constexpr std::uint64_t cost = 1 << 15;
  constexpr std::uint64_t block_size = 8;
  constexpr std::uint64_t bytes_max = 64 << 20;
  Hash hash{};
  const int status = EVP_PBE_scrypt(secret.data(),
                                    secret.size(),
                                    as_unsigned_bytes(salt),
                                    salt.size(),
                                    cost,
                                    block_size,
                                    1,
                                    bytes_max,
                                    hash.data(),
                                    hash.size());
  ensure(status == 1, "scrypt has enough memory");
  return fmt::format("{}{}${}", scheme, salt, to_hex(hash));
}

}  // namespace

std::string random_secret() {
  std::array<unsigned char, random_secret_bytes> bytes{};
  ensure(RAND_bytes(bytes.data(), bytes.size()) == 1, "OpenSSL generates random bytes");
  return to_hex(bytes);
}

std::uint64_t secure_random_number() {
  return std::stoull(random_secret().substr(0, 16), nullptr, 16);
}

bool constant_time_equal(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string sha256(std::string_view text) {
  Hash hash{};
  const int status =
      EVP_Digest(text.data(), text.size(), hash.data(), nullptr, EVP_sha256(), nullptr);
  ensure(status == 1, "OpenSSL computes SHA-256");
  return to_hex(hash);
}

std::string hash_password(std::string_view secret) {
  return hash_with_salt(secret, random_secret());
}

bool verify_password(std::string_view secret, std::string_view hash) {
  // Hash with a dummy salt if there is no valid hash, so that timing does not reveal which users
  // exist.
  const std::string_view salt =
      hash.starts_with(scheme) ? hash.substr(scheme.size(), 2 * random_secret_bytes) : scheme;
  return constant_time_equal(hash_with_salt(secret, salt), hash);
}

}  // namespace graftd::net
