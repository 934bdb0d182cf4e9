#pragma once

#include "cmd/node/options/options.hpp"
#include "net/sockets/listener.hpp"

#include <list>

namespace graftd::node {

// The sockets on which a node listens for clients. They stay open while the node restarts within
// its process, so that a probe waits for a moment instead of being refused.
struct ClientPorts {
  // Throws std::runtime_error if a port cannot be opened.
  explicit ClientPorts(const Options& options);

  std::list<net::ListeningSocket> client;
  std::list<net::ListeningSocket> metrics;
};

}  // namespace graftd::node
