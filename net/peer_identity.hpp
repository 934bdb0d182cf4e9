#pragma once

#include <string>

namespace graftd::net {

// What a certificate says of who showed it, once it is known to be of a trusted authority and in
// its time.
struct PeerIdentity {
  std::string name;        // its common name: of a user, or the id of a node
  bool is_member = false;  // it was made for a node of the cluster
  bool is_server = false;  // it was made for another server, such as vizor
};

}  // namespace graftd::net
