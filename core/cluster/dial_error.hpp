#pragma once

#include <cstdint>
#include <string_view>

namespace graftd {

// Why a member cannot connect to a peer. Health reports and `peer.conn` events carry its name as
// `error_code`, beside the text for the operator.
enum class DialError : std::uint8_t {
  none,
  refused,      // Nothing listens at the address, or a firewall rejects the connection.
  reset,        // The peer reset the connection.
  unreachable,  // The network is unreachable, or the kernel gave up on the connection.
  tls_timeout,  // TCP connected, but the TLS handshake did not finish.
  certificate,  // The handshake failed because of a certificate.
  dns,          // The host name could not be resolved.
  other,
};

// Returns the value of `error_code`, such as "tls-timeout". It is empty for DialError::none.
std::string_view dial_error_code(DialError error);

// The inverse of dial_error_code(); an unknown `code` is DialError::other.
DialError parse_dial_error(std::string_view code);

}  // namespace graftd
