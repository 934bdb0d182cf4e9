#pragma once

#include "net/tls/certificates.hpp"
#include "net/tls/openssl.hpp"

#include <mutex>
#include <string>
#include <vector>

namespace graftd::tls {

// Returns the X509_V_ERR_* code `verify_result` as a phrase in which "its" refers to the remote
// end. `host` is the dialed host, if any, and `files` is empty for a certificate directory.
std::string describe_verify_error(long verify_result, const std::string& host, const Files& files);

// Verifies the certificates of remote ends: their chain, the allowed names and the revocation
// lists. It is installed in the OpenSSL context, so it covers every kind of connection. Internal to
// net/tls. Thread-safe.
class Verifier {
 public:
  // Throws std::runtime_error if Files::crl is set and cannot be loaded.
  explicit Verifier(const CertificatesOptions& options);

  // Makes `context` use this object, which must outlive the context's handshakes.
  void install(SSL_CTX* context);

  // Makes the handshake of `ssl` describe a certificate that it rejects in `description`, because
  // OpenSSL discards that certificate. Returns false if OpenSSL is out of memory.
  static bool report_rejection_to(SSL* ssl, std::string& description);

 private:
  bool verify(X509_STORE_CTX* store);
  bool has_allowed_name(X509& certificate) const;
  // Returns X509_V_OK, or the error with which to reject the verified chain in `store`.
  int check_revocation(const X509_STORE_CTX* store);
  void reload_crls();

  const Files files_;
  const bool is_peer_port_;
  std::mutex mutex_;  // Guards the members below.
  std::string crl_bytes_;
  std::vector<openssl::Owned<X509_CRL>> crls_;
};

}  // namespace graftd::tls
