#pragma once

#include "net/clients/client_budget.hpp"
#include "net/clients/peer_identity.hpp"
#include "net/http/server.hpp"
#include "net/http/socket.hpp"

#include <functional>
#include <memory>
#include <string>

// The interface through which Server hands a connection to another protocol (HTTP/2).

namespace graftd::http {

// An accepted connection whose ownership passes from Server to an HTTP/2 implementation, because
// the client sent the HTTP/2 connection preface.
struct ConnectionHandoff {
  Socket socket;  // Charges its own TLS state and ciphertext buffers to `account`.
  // The bytes that Server has already read, beginning with the preface.
  std::string received;
  std::string remote;  // The client's "ip:port".
  // The connection counts as open until this is released.
  std::shared_ptr<void> slot;
  // The identity in the verified TLS client certificate, or null if the client presented none.
  std::shared_ptr<const net::PeerIdentity> peer_identity{};
  // The resources of this connection; never null. The new owner must replace the eviction callback,
  // and close the account with the connection.
  std::shared_ptr<net::ClientAccount> account{};
  // The server that handles the requests other than gRPC calls (http2_request.hpp); never null.
  std::shared_ptr<Server::State> server{};
};

// The interface through which Server shuts down a connection that it has handed off to HTTP/2.
// Server holds only a weak reference, so the object must keep itself alive through its pending I/O
// operations. Called only on the server's thread.
class UpgradedConnection {
 public:
  virtual ~UpgradedConnection() = default;
  // Stops accepting new requests, and closes the connection once those in flight are answered.
  virtual void drain() = 0;
  // Closes the connection immediately, abandoning the requests in flight.
  virtual void close() = 0;
  // Applies the policy that Server::set_grpc_policy() has just set.
  virtual void on_policy_change() = 0;
};

// Takes over a connection on which the client began HTTP/2, and returns the object that serves it.
// Called on the server's thread.
using UpgradeHandler = std::function<std::shared_ptr<UpgradedConnection>(ConnectionHandoff)>;

}  // namespace graftd::http
