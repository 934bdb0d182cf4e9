#pragma once

#include "net/http/socket.hpp"
#include "net/peer_identity.hpp"

#include <functional>
#include <memory>
#include <string>

namespace graftd::http {

// A connection of an HttpServer that goes on in another protocol, known by its first line.
struct ConnectionHandoff {
  Socket socket;
  std::string received;        // has been read already, from its first byte on
  std::string remote;          // "ip:port"
  std::shared_ptr<void> slot;  // among the connections of the server, for as long as it is held
  std::shared_ptr<const net::PeerIdentity>
      peer_identity{};  // null: the client showed no certificate
};

// Whoever has it, as the server sees it. It lives for as long as it has something to do.
class UpgradedConnection {
 public:
  virtual ~UpgradedConnection() = default;
  // Takes no more requests, and ends when those under way are answered.
  virtual void drain() = 0;
  // At once.
  virtual void close() = 0;
};

using UpgradeHandler = std::function<std::shared_ptr<UpgradedConnection>(ConnectionHandoff)>;

}  // namespace graftd::http
