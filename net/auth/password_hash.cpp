#include "net/auth/password_hash.hpp"

#include "core/base/ensure.hpp"
#include "core/text/number.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>
#include <crypt.h>
#include <cstdint>
#include <memory>
#include <span>

namespace graftd::net {
namespace {

using Hash = std::array<unsigned char, 32>;

constexpr std::size_t random_secret_bytes = 16;
constexpr std::size_t version_bytes = 4;  // Of "$2a$".

std::string to_hex(std::span<const unsigned char> bytes) {
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

// Returns the cost, the salt and the digest, which follow the version in a bcrypt hash. `setting`
// begins with the cost and the salt. Go's "$2a$" is the algorithm that libxcrypt calls "$2b$".
std::string bcrypt(std::string_view secret, std::string_view setting) {
  const std::string phrase(secret.substr(0, bcrypt_password_bytes_max));
  const auto scratch = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(
      phrase.c_str(), fmt::format("$2b${}", setting).c_str(), scratch.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash + version_bytes;
}

}  // namespace

std::string random_secret() {
  std::array<unsigned char, random_secret_bytes> bytes{};
  ensure(RAND_bytes(bytes.data(), bytes.size()) == 1, "OpenSSL generates random bytes");
  return to_hex(bytes);
}

std::uint64_t secure_random_number() {
  return parse_number<std::uint64_t>(random_secret().substr(0, 16), 16).value();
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

std::string hash_password(std::string_view secret, int cost) {
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  const char* generated = crypt_gensalt_rn(
      "$2b$", static_cast<unsigned long>(cost), nullptr, 0, setting.data(), setting.size());
  const std::string hash = generated != nullptr ? bcrypt(secret, generated + version_bytes) : "";
  ensure(!hash.empty(), "libxcrypt computes a bcrypt hash");
  return "$2a$" + hash;
}

// The format is "$2a$", two digits for the cost, "$", and 53 characters of salt and digest.
bool verify_password(std::string_view secret, std::string_view hash, int default_cost) {
  if (!is_supported_bcrypt(hash)) {
    hash_password(secret, default_cost);
    return false;
  }
  const std::string_view expected = hash.substr(version_bytes);
  return constant_time_equal(bcrypt(secret, expected), expected) && !secret.contains('\0');
}

}  // namespace graftd::net
