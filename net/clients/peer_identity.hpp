#pragma once

#include <string>

namespace graftd::net {

// The identity of the remote end of a TLS connection, taken from its certificate after that was
// verified as unexpired and issued by a trusted CA.
struct PeerIdentity {
  std::string name;        // The common name (CN): a user name or a node ID.
  bool is_member = false;  // The certificate was issued to a member of the cluster.
  // The certificate was issued to a non-member server, such as the vizor dashboard.
  bool is_server = false;
  // The handshake selected graftd's own ALPN protocol, which no HTTP proxy offers or relays.
  bool is_graftd_client = false;
};

}  // namespace graftd::net
