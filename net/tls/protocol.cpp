#include "net/tls/protocol.hpp"

#include "net/tls/openssl.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <stdexcept>
#include <string_view>

namespace graftd::tls {
namespace {

// In order of preference. Go also ignores the order in which the operator lists the suites.
constexpr const char* selectable_suites[] = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
                                             "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                                             "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
                                             "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
                                             "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
                                             "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
                                             "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
                                             "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
                                             "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
                                             "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
                                             "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
                                             "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
                                             "TLS_RSA_WITH_AES_128_GCM_SHA256",
                                             "TLS_RSA_WITH_AES_256_GCM_SHA384",
                                             "TLS_RSA_WITH_AES_128_CBC_SHA",
                                             "TLS_RSA_WITH_AES_256_CBC_SHA",
                                             "TLS_RSA_WITH_AES_128_CBC_SHA256"};

// The suites of TLS 1.3 are always enabled, and the broken ciphers never are.
constexpr const char* suites_without_effect[] = {"TLS_AES_128_GCM_SHA256",
                                                 "TLS_AES_256_GCM_SHA384",
                                                 "TLS_CHACHA20_POLY1305_SHA256",
                                                 "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
                                                 "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                                                 "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
                                                 "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                                                 "TLS_RSA_WITH_RC4_128_SHA"};

}  // namespace

std::string make_cipher_list(const std::vector<std::string>& names) {
  openssl::initialize();
  std::set<std::string> remaining;
  for (const std::string& name : names) {
    // Go's older names for these suites lack the hash.
    remaining.insert(name.ends_with("_WITH_CHACHA20_POLY1305") ? name + "_SHA256" : name);
  }
  std::vector<std::string_view> list;
  for (const char* suite : selectable_suites) {
    if (remaining.erase(suite) > 0) {
      list.emplace_back(OPENSSL_cipher_name(suite));
    }
  }
  for (const char* suite : suites_without_effect) {
    remaining.erase(suite);
  }
  if (!remaining.empty()) {
    throw std::invalid_argument(
        fmt::format("unexpected TLS cipher suite \"{}\"; use names such as {}",
                    *remaining.begin(),
                    selectable_suites[0]));
  }
  return fmt::to_string(fmt::join(list, ":"));
}

}  // namespace graftd::tls
