#pragma once

#include "net/tls/ca.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// What the sources of this room share of OpenSSL; nobody else includes it.
namespace graftd::tls::openssl {

struct Free {
  void operator()(BIO* object) const { BIO_free(object); }

  void operator()(EVP_PKEY* object) const { EVP_PKEY_free(object); }

  void operator()(GENERAL_NAMES* object) const { GENERAL_NAMES_free(object); }

  void operator()(SSL_CTX* object) const { SSL_CTX_free(object); }

  void operator()(X509* object) const { X509_free(object); }

  void operator()(X509_EXTENSION* object) const { X509_EXTENSION_free(object); }

  void operator()(X509_STORE_CTX* object) const { X509_STORE_CTX_free(object); }
};

template <class T>
using Owned = std::unique_ptr<T, Free>;

// Before anything else of OpenSSL; as often as one likes.
void initialize();

// Why the last call of this thread failed; then it is forgotten.
std::string pop_error_reason();
// Throws std::runtime_error with `what` and that reason.
void require(bool ok, const std::string& message);

// At least one, and all of them whole; else these throw std::runtime_error that names `file`.
std::vector<Owned<X509>> parse_pem_certificates(std::string_view pem, const std::string& file);
Owned<EVP_PKEY> parse_pem_key(std::string_view pem, const std::string& file);

CertificateInfo certificate_info(X509& certificate);

bool is_ip_address(const std::string& host);

// Makes the handshake fail unless the server's certificate is valid for `host`, and sends the name
// through SNI. Returns false if `host` cannot be used.
bool expect_host(SSL* ssl, std::string& host);

}  // namespace graftd::tls::openssl

namespace graftd::tls {

// A folder as it was at one time. A connection keeps the one with which it began.
struct Context {
  openssl::Owned<SSL_CTX> native;
  std::atomic<bool> replaced = false;
};

}  // namespace graftd::tls
