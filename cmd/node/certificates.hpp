#pragma once

#include "cmd/node/options.hpp"
#include "viz/diagnosis/member_report.hpp"

#include <functional>
#include <string>

namespace graftd::node {

// The TLS flags, which have the same names in `graftd node` and `graftd etcd`.
struct TlsFlags {
  // Returns the value of the flag `name`, which has no leading dashes, or an empty string.
  std::function<std::string(const std::string& name)> value_of;
  bool auto_tls = false;
  bool peer_auto_tls = false;
};

// Sets Options::client_tls, Options::peer_tls and Options::tls_protocol. Throws cli::UsageError if
// a value is invalid, or if a flag restricts certificates that no CA verifies.
void parse_tls_flags(const TlsFlags& flags, Options& options);

// Throws cli::UsageError unless Options::client_tls and Options::peer_tls are complete and agree
// with the other settings. Does not read the files.
void validate_tls_files(const Options& options);

// Sets Options::certificates and Options::peer_certificates, and makes the former the credentials
// of this process's own HTTP requests. Throws std::runtime_error if a file cannot be used.
void load_certificates(Options& options);

// Adds to `report` when the first certificate and the first CA of the two ports expire. Never
// blocks.
void report_certificate_expiry(const Options& options, viz::diagnosis::MemberReport& report);

}  // namespace graftd::node
