#pragma once

#include "core/cluster/configuration.hpp"
#include "net/peers/inbound.hpp"
#include "net/sockets/listener.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <expected>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>

namespace graftd::peers {

// The callbacks from an Acceptor to its owner. All except on_auth_failure must be set. They run on
// the event loop thread, never after close().
struct AcceptorHandlers {
  MessageHandlers messages;
  // Called for a Hello that passed validation, before any other callback for that link. Returns the
  // response that identifies this server.
  std::function<HelloResponse(const Hello&)> on_hello;
  // Returns the incarnation of the process that this server has reached by dialing `peer`, or 0.
  std::function<Incarnation(const NodeId& peer)> dialed_incarnation;
  // Called repeatedly while two processes run as `peer`, on copies of one data directory.
  std::function<void(const NodeId& peer)> on_duplicate;
  // Called for a Hello from another cluster that is addressed to this server's node ID.
  std::function<void(const Hello&)> on_cluster_mismatch;
  // Called when a peer's link is accepted, unless it replaces a link of the same process.
  std::function<void(const NodeId& peer)> on_up;
  // Called when a peer's link breaks, becomes obsolete, or is replaced by that of another process.
  std::function<void(const NodeId& peer, std::string reason)> on_down;
  // Reports a rejected Hello.
  std::function<void(const NodeId& peer, std::string reason)> on_rejected;
  // Returns the counter for the bytes exchanged with `peer`; never null.
  std::function<std::shared_ptr<Traffic>(const NodeId& peer)> traffic_counter;
  // Reports a connection from the address `remote` that failed TLS authentication. May be empty.
  std::function<void(const std::string& remote, const std::string& reason)> on_auth_failure;
  QueryHandler on_query{};  // Answers a query (query.hpp). May be empty.
};

// Listens on the peer port, validates the handshake of each incoming connection, and owns the
// resulting InboundLinks. It keeps at most one link per peer: a newly accepted link replaces the
// older one.
//
// Not thread-safe: use it only on the event loop thread. Must be owned by a shared_ptr.
class Acceptor : public std::enable_shared_from_this<Acceptor> {
 public:
  // Creates an acceptor for peer connections to this server (`self_identity`); call listen() next.
  // `loop` must outlive it. `certificates` is null if TLS is disabled.
  Acceptor(boost::asio::io_context& loop,
           const raft::Identity& self_identity,
           const Limits& limits,
           std::shared_ptr<tls::Certificates> certificates,
           AcceptorHandlers handlers);

  // Starts accepting connections on the TCP address `address`, besides earlier addresses. Throws
  // std::runtime_error with a message for the operator if the address cannot be used.
  void listen(const net::ListenAddress& address);
  // Returns the port of the first address. Requires: listen() has succeeded.
  std::uint16_t port() const;

  // Adopts the cluster configuration `next`. Closes the connections of peers that were removed from
  // it or whose data directory ID differs from the one in `next`, and calls on_down for each.
  void set_configuration(const Configuration& next);

  // Returns the accepted link from `peer`, or null if there is none. The acceptor owns the link; do
  // not keep the pointer.
  InboundLink* find(const NodeId& peer) const;

  // Returns the number of connections that ended without an accepted handshake, for example because
  // they were rejected, timed out, or did not come from a graftd server.
  std::uint64_t rejected_connections() const { return rejected_connections_; }

  // Stops listening and closes all links, without calling any handler.
  void close();

 private:
  struct Listener {
    boost::asio::ip::tcp::acceptor acceptor;
    boost::asio::steady_timer timer;  // Delays the next accept after an error.
  };

  void accept(Listener& listener);
  void on_accept(boost::asio::ip::tcp::socket socket);
  HelloResponse handle_hello(const Hello& hello);
  std::expected<void, HandshakeError> admit(const Hello& hello) const;
  std::expected<void, HandshakeError> admit_process(InboundLink& connected,
                                                    const Hello& newcomer) const;
  // Returns true if `peer` is not a member and the limit for links of non-members is reached.
  bool is_full_for(const NodeId& peer) const;
  void register_link(InboundLink& link);
  void on_broken(InboundLink& link, const std::string& reason);

  raft::Identity identity_;
  Limits limits_;
  std::shared_ptr<tls::Certificates> certificates_;
  AcceptorHandlers handlers_;
  Configuration configuration_;
  bool closed_ = false;
  std::uint64_t rejected_connections_ = 0;
  boost::asio::io_context& loop_;
  std::list<Listener> listeners_;                    // Pending operations refer to the elements.
  std::list<std::shared_ptr<InboundLink>> pending_;  // Handshake not completed yet; oldest first.
  std::map<NodeId, std::shared_ptr<InboundLink>> accepted_;
};

}  // namespace graftd::peers
