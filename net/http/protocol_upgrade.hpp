#pragma once

#include "net/http/socket.hpp"
#include "net/peer_identity.hpp"

#include <functional>
#include <memory>
#include <string>

namespace graftd {

// A connection of an HttpServer that goes on in another protocol, known by its first line.
struct HttpTakeover {
  HttpSocket socket;
  std::string received;         // has been read already, from its first byte on
  std::string remote;           // "ip:port"
  std::shared_ptr<void> place;  // among the connections of the server, for as long as it is held
  std::shared_ptr<const Certified> certified{};  // null: the client showed no certificate
};

// Whoever has it, as the server sees it. It lives for as long as it has something to do.
class HttpTenant {
 public:
  virtual ~HttpTenant() = default;
  // Takes no more requests, and ends when those under way are answered.
  virtual void finish() = 0;
  // At once.
  virtual void end() = 0;
};

using HttpTake = std::function<std::shared_ptr<HttpTenant>(HttpTakeover)>;

}  // namespace graftd
