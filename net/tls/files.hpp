#pragma once

#include <string>
#include <vector>

namespace graftd::tls {

// The paths of the files with which one port uses TLS, and the certificates that it admits.
struct Files {
  std::string certificate{};  // The port's own certificate, followed by any intermediate CAs.
  std::string key{};          // Its unencrypted private key.
  // If positive, a certificate that is valid for this many days is generated in memory instead.
  int generated_days = 0;
  // The certificate and key for outgoing connections, if they differ from the above.
  std::string client_certificate{};
  std::string client_key{};
  std::string ca{};   // The CAs that are trusted to issue the remote ends' certificates.
  std::string crl{};  // Certificate revocation lists, as DER or PEM.
  // If not empty, a remote end's certificate must have one of these common names.
  std::vector<std::string> allowed_common_names{};
  // If not empty, a remote end's certificate must be valid for one of these names or addresses.
  std::vector<std::string> allowed_hosts{};

  bool operator==(const Files&) const = default;

  bool empty() const { return *this == Files{}; }
};

}  // namespace graftd::tls
