#pragma once

#include "core/configuration.hpp"
#include "core/raft/effects.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"
#include "net/peers/stream.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::peers {

class InboundLink;

// Called on the loop thread, never after close().
struct InboundHandlers {
  std::function<HelloResponse(const Hello&)> on_hello;
  std::function<void(InboundLink&)> on_accepted;
  std::function<void(InboundLink&, raft::Message)> on_message;
  std::function<void(const discovery::AddressBook&)> on_address_update;
  std::function<void(const raft::Message&, std::string reason)> on_drop;
  std::function<void(InboundLink&, std::string reason)> on_broken;
  std::function<void(const std::string& reason)> on_auth_failure;
};

// A stream that another server opened, to receive on. It must greet first and in time. To a peer
// that is not in the configuration, and therefore has no link of its own, answers go back on it.
class InboundLink : public std::enable_shared_from_this<InboundLink> {
 public:
  InboundLink(boost::asio::ip::tcp::socket socket,
              raft::Identity self_identity,
              const Limits& limits);

  void start(InboundHandlers handlers, const std::shared_ptr<tls::Certificates>& certificates);
  void send(raft::Message message);
  // An answer with news of addresses, as a frame.
  void send_address_update(std::string update);
  void close();

  void set_traffic_counter(std::shared_ptr<Traffic> traffic) {
    stream_->set_traffic_counter(std::move(traffic));
  }

  // Empty before an accepted greeting.
  const Hello& hello() const { return hello_; }

  const NodeId& peer() const { return hello_.node; }

 private:
  enum class State : std::uint8_t { awaiting_hello, rejected, accepted, closed };

  void on_tls_handshake(const tls::HandshakeResult& handshake, bool allows_plaintext);
  void start_reading();
  void on_frame(std::string_view payload);
  void on_hello(std::string_view payload);
  void respond(const HelloResponse& response);
  void flush();
  void on_broken(const std::string& reason);

  raft::Identity identity_;
  Limits limits_;
  InboundHandlers handlers_;
  State state_ = State::awaiting_hello;
  Hello hello_;
  SendQueue queue_;
  std::string frames_;
  boost::asio::steady_timer timer_;
  std::shared_ptr<Stream> stream_;
};

// Called on the loop thread, never after close().
struct AcceptorHandlers {
  std::function<void(raft::Message, StorageId from)> on_message;
  // Who was let in, before anything else of it. The answer that tells it who we are.
  std::function<HelloResponse(const Hello&)> on_hello;
  // Of that name and directory, as it is remembered here.
  std::function<std::optional<Incarnation>(const Hello&)> last_incarnation_of;
  // Another cluster takes this server for one of its own.
  std::function<void(const Hello&)> on_cluster_mismatch;
  std::function<void(const discovery::AddressBook&)> on_address_update;
  std::function<void(const raft::Message&, std::string reason)> on_drop;
  std::function<void(const NodeId& peer)> on_up;
  std::function<void(const NodeId& peer, std::string reason)> on_down;
  std::function<void(const NodeId& peer, std::string reason)> on_rejected;
  std::function<std::shared_ptr<Traffic>(const NodeId& peer)> traffic_counter;
  std::function<void(const std::string& remote, const std::string& reason)>
      on_auth_failure;  // or empty
};

// The peer port: one inbound link for each server that greets properly, the newest.
class Acceptor : public std::enable_shared_from_this<Acceptor> {
 public:
  Acceptor(boost::asio::io_context& loop,
           const raft::Identity& self_identity,
           const Limits& limits,
           std::shared_ptr<tls::Certificates> certificates,
           AcceptorHandlers handlers);

  // Throws std::runtime_error with a sentence when the address cannot be used.
  void listen(const std::string& host, std::uint16_t port);
  std::uint16_t port() const;

  // Closes the links of servers that are members no longer.
  void set_configuration(const Configuration& next);

  void send_address_update(const std::string& update);

  // Null when there is no accepted link from this peer.
  InboundLink* find(const NodeId& peer) const;

  // Connections that never became a link: refused, silent, or of something else than a server.
  std::uint64_t rejected_connections() const { return rejected_connections_; }

  void close();

 private:
  void accept();
  void on_accept(boost::asio::ip::tcp::socket socket);
  HelloResponse handle_hello(const Hello& hello);
  std::optional<HandshakeError> validate(const Hello& hello) const;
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
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer timer_;
  std::list<std::shared_ptr<InboundLink>> pending_;  // not greeted yet, oldest first
  std::map<NodeId, std::shared_ptr<InboundLink>> accepted_;
};

}  // namespace graftd::peers
