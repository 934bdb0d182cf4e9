#pragma once

#include <string>
#include <vector>

namespace graftd::tls {

// The TLS versions and cipher suites that connections may use.
struct Protocol {
  bool allows_tls12 = true;
  bool allows_tls13 = true;
  // The suites for TLS 1.2, in OpenSSL's notation. Those for TLS 1.3 are fixed.
  std::string cipher_list = "ECDHE+AESGCM:ECDHE+CHACHA20";
};

// Converts the cipher suite `names` of Go's crypto/tls to a Protocol::cipher_list, strongest first.
// Suites for TLS 1.3 and those with RC4 or 3DES are left out, so the result may be empty. Throws
// std::invalid_argument for an unknown name.
std::string make_cipher_list(const std::vector<std::string>& names);

}  // namespace graftd::tls
