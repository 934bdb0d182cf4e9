#include "net/encoding/base64.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace graftd::net {

namespace {

constexpr std::size_t group_bytes = 3;
constexpr std::size_t group_digits = 4;

}  // namespace

// OpenSSL also writes the terminator, for which a std::string has space.
std::string encode_base64(std::string_view bytes) {
  std::string text((bytes.size() + group_bytes - 1) / group_bytes * group_digits, '\0');
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                  reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  return text;
}

// OpenSSL tolerates whitespace and misplaced padding, so the result is encoded again and compared.
std::optional<std::string> decode_base64(std::string_view text) {
  if (text.empty() || text.size() % group_digits != 0) {
    return text.empty() ? std::optional(std::string()) : std::nullopt;
  }
  std::string bytes(text.size() / group_digits * group_bytes, '\0');
  if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                      reinterpret_cast<const unsigned char*>(text.data()),
                      static_cast<int>(text.size())) < 0) {
    return std::nullopt;
  }
  std::size_t padding = 0;
  if (text.ends_with("==")) {
    padding = 2;
  } else if (text.ends_with('=')) {
    padding = 1;
  }
  bytes.erase(bytes.size() - padding);
  return encode_base64(bytes) == text ? std::optional(std::move(bytes)) : std::nullopt;
}

std::optional<std::string> decode_lenient_base64(std::string_view text) {
  if (std::optional<std::string> bytes = decode_base64(text)) {
    return bytes;
  }
  std::string canonical(text);
  std::erase_if(canonical, [](char c) { return c == '\r' || c == '\n'; });
  std::ranges::replace(canonical, '-', '+');
  std::ranges::replace(canonical, '_', '/');
  if (!canonical.ends_with('=')) {
    canonical.resize((canonical.size() + group_digits - 1) / group_digits * group_digits, '=');
  }
  return decode_base64(canonical);
}

}  // namespace graftd::net
