#pragma once

#include "cmd/node/options/options.hpp"
#include "net/health/member_report.hpp"

#include <cstdint>
#include <string>

namespace graftd::node {

// The largest value of TlsFlags::self_signed_cert_validity.
constexpr std::uint64_t validity_years_max = 1000;

// The values of the TLS flags, which have the same names in `graftd node` and `graftd etcd`. An
// empty string means that the flag was not given.
struct TlsFlags {
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;
  std::string client_crl_file;
  std::string client_cert_allowed_hostname;
  std::string peer_cert_file;
  std::string peer_key_file;
  std::string peer_trusted_ca_file;
  std::string peer_crl_file;
  std::string peer_cert_allowed_hostname;
  std::string peer_cert_allowed_cn;
  std::string peer_client_cert_file;
  std::string peer_client_key_file;
  std::string tls_min_version;
  std::string tls_max_version;
  std::string cipher_suites;
  std::int64_t self_signed_cert_validity = 1;  // In years.
  bool auto_tls = false;
  bool peer_auto_tls = false;
  bool peer_skip_client_san_verification = false;
};

// Sets `client_tls`, `peer_tls`, `tls_protocol` and `checks_peer_address`. Throws cli::UsageError
// if a value is invalid, or if a flag restricts certificates that no CA verifies.
void parse_tls_flags(const TlsFlags& flags, Options& options);

// Throws cli::UsageError unless Options::client_tls and Options::peer_tls are complete and agree
// with the other settings. Does not read the files.
void validate_tls_files(const Options& options);

// Sets Options::certificates and Options::peer_certificates, and makes the former the credentials
// of this process's own HTTP requests. Throws std::runtime_error if a file cannot be used.
void load_certificates(Options& options);

// Adds to `report` when the most urgent certificate and CA of the two ports expire. Never
// blocks.
void report_certificate_expiry(const Options& options, health::MemberReport& report);

}  // namespace graftd::node
