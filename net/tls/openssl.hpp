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
namespace graftd::openssl {

struct Free {
  void operator()(BIO* it) const { BIO_free(it); }

  void operator()(EVP_PKEY* it) const { EVP_PKEY_free(it); }

  void operator()(GENERAL_NAMES* it) const { GENERAL_NAMES_free(it); }

  void operator()(SSL_CTX* it) const { SSL_CTX_free(it); }

  void operator()(X509* it) const { X509_free(it); }

  void operator()(X509_EXTENSION* it) const { X509_EXTENSION_free(it); }

  void operator()(X509_STORE_CTX* it) const { X509_STORE_CTX_free(it); }
};

template <class T>
using Owned = std::unique_ptr<T, Free>;

// Before anything else of OpenSSL; as often as one likes.
void start();

// Why the last call of this thread failed; then it is forgotten.
std::string take_reason();
// Throws std::runtime_error with `what` and that reason.
void require(bool done, const std::string& what);

// At least one, and all of them whole; else these throw std::runtime_error that names `file`.
std::vector<Owned<X509>> certificates_in(std::string_view pem, const std::string& file);
Owned<EVP_PKEY> key_in(std::string_view pem, const std::string& file);

CertificateFacts facts_of(X509& certificate);

bool is_address(const std::string& host);

// Makes the handshake fail unless the server's certificate is valid for `host`, and sends the name
// through SNI. Returns false if `host` cannot be used.
bool expect_host(SSL* ssl, std::string& host);

}  // namespace graftd::openssl

namespace graftd {

// A folder as it was at one time. A connection keeps the one with which it began.
struct TlsContext {
  openssl::Owned<SSL_CTX> native;
  std::atomic<bool> replaced = false;
};

}  // namespace graftd
