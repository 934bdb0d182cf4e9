#pragma once

#include <string>

namespace graftd {

// What a certificate says of who showed it, once it is known to be of a trusted authority and in
// its time.
struct Certified {
  std::string name;     // its common name: of a user, or the id of a node
  bool member = false;  // it was made for a node of the cluster
  bool server = false;  // it was made for another server, such as vizor
};

}  // namespace graftd
