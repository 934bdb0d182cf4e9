#pragma once

#include <cstdint>

namespace graftd::tls {

// How a certificate made a TLS connection fail.
enum class CertificateProblem : std::uint8_t {
  none,
  remote_expired,  // The remote end's certificate, or that of its CA, has expired.
  remote_invalid,  // This end rejected the remote end's certificate for another reason.
  local_missing,   // The remote end requires a certificate, and this end presented none.
  local_rejected,  // The remote end rejected this end's certificate.
};

}  // namespace graftd::tls
