#pragma once

#include "net/tls/ca.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// OpenSSL helpers for the sources of net/tls. Other modules must not include this header.
namespace graftd::tls::openssl {

// The ALPN protocols that graftd's HTTP clients offer, in wire format. Both mean HTTP/1.1.
constexpr std::string_view client_protocols = "\6graftd\10http/1.1";
constexpr std::string_view graftd_protocol = client_protocols.substr(1, 6);

// The deleter of Owned: frees an OpenSSL object with the function for its type.
struct Free {
  void operator()(BIO* object) const { BIO_free(object); }

  void operator()(EVP_PKEY* object) const { EVP_PKEY_free(object); }

  void operator()(GENERAL_NAMES* object) const { GENERAL_NAMES_free(object); }

  void operator()(SSL_CTX* object) const { SSL_CTX_free(object); }

  void operator()(X509* object) const { X509_free(object); }

  void operator()(X509_CRL* object) const { X509_CRL_free(object); }

  void operator()(X509_EXTENSION* object) const { X509_EXTENSION_free(object); }

  void operator()(X509_STORE_CTX* object) const { X509_STORE_CTX_free(object); }
};

// A unique_ptr that owns an OpenSSL object, such as an X509 or an SSL_CTX.
template <class T>
using Owned = std::unique_ptr<T, Free>;

// Initializes OpenSSL without reading openssl.cnf. Call it before other OpenSSL functions. Repeated
// calls are harmless.
void initialize();

// Returns the reason for the oldest error in this thread's OpenSSL error queue, or "unknown error"
// if there is none, and clears the queue.
std::string pop_error_reason();
// If `ok` is false, throws std::runtime_error with `message` followed by OpenSSL's reason for the
// failure, and clears the error queue.
void require(bool ok, const std::string& message);

// Parses all certificates in `pem`, in order. Throws std::runtime_error if there is none or one is
// malformed. `file` is the name used in the error message.
std::vector<Owned<X509>> parse_pem_certificates(std::string_view pem, const std::string& file);
// Parses the private key in `pem`. Throws std::runtime_error if it is missing, malformed or
// encrypted. `file` is the name used in the error message.
Owned<EVP_PKEY> parse_pem_key(std::string_view pem, const std::string& file);
// Parses all certificate revocation lists in `bytes`, which is DER or PEM. Throws
// std::runtime_error if there is none or one is malformed. `file` is the name used in the message.
std::vector<Owned<X509_CRL>> parse_crls(std::string_view bytes, const std::string& file);

// Extracts the subject, issuer and expiry time of `certificate`, without verifying it. A common
// name is returned as empty if it is missing, occurs more than once or contains control characters.
CertificateInfo certificate_info(X509& certificate);

// Returns true if `host` is an IPv4 or IPv6 address literal, without brackets or a port.
bool is_ip_address(const std::string& host);

// Makes the handshake of the client `ssl` fail unless the server's certificate is valid for `host`,
// a DNS name or an IP address. A DNS name is also sent through SNI. Returns false if `host` cannot
// be used.
bool expect_host(SSL* ssl, std::string& host);

}  // namespace graftd::tls::openssl

namespace graftd::tls {

class Verifier;

// The OpenSSL context built from one version of the certificate directory. A connection keeps the
// context with which it began, even after a reload.
struct Context {
  // Returns the OpenSSL context for connections that this process opens.
  SSL_CTX* outgoing() const { return native_client ? native_client.get() : native.get(); }

  std::shared_ptr<Verifier> verifier;
  openssl::Owned<SSL_CTX> native;
  openssl::Owned<SSL_CTX> native_client;  // Null without Files::client_certificate.
  std::atomic<bool> replaced = false;     // Set when a reload has produced a newer context.
};

}  // namespace graftd::tls
