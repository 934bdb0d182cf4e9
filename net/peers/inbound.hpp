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

namespace graftd {

class InboundLink;

// Called on the loop thread, never after close().
struct InboundHandlers {
  std::function<GreetingAnswer(const Greeting&)> on_greeting;
  std::function<void(InboundLink&)> on_accepted;
  std::function<void(InboundLink&, Message)> on_message;
  std::function<void(const AddressBook&)> on_news;
  std::function<void(const Message&, std::string why)> on_drop;
  std::function<void(InboundLink&, std::string why)> on_broken;
  std::function<void(const std::string& why)> on_unproven;
};

// A stream that another server opened, to receive on. It must greet first and in time. To a peer
// that is not in the configuration, and therefore has no link of its own, answers go back on it.
class InboundLink : public std::enable_shared_from_this<InboundLink> {
 public:
  InboundLink(boost::asio::ip::tcp::socket socket, Identity own, const PeerLimits& limits);

  void start(InboundHandlers handlers, const std::shared_ptr<Certificates>& certificates);
  void send(Message message);
  // An answer with news of addresses, as a frame.
  void tell(std::string news);
  void close();

  void count_for(std::shared_ptr<PeerTraffic> traffic) { stream_->count_for(std::move(traffic)); }

  // Empty before an accepted greeting.
  const Greeting& greeting() const { return greeting_; }

  const NodeId& peer() const { return greeting_.node; }

 private:
  enum class State : std::uint8_t { silent, refused, accepted, closed };

  void took_handshake(const Handshake& handshake, bool tolerates_plain);
  void listen();
  void took_frame(std::string_view payload);
  void took_greeting(std::string_view payload);
  void answer(const GreetingAnswer& answer);
  void pump();
  void broke(const std::string& why);

  Identity own_;
  PeerLimits limits_;
  InboundHandlers handlers_;
  State state_ = State::silent;
  Greeting greeting_;
  PeerQueue queue_;
  std::string frames_;
  boost::asio::steady_timer timer_;
  std::shared_ptr<PeerStream> stream_;
};

// Called on the loop thread, never after close().
struct AcceptorHandlers {
  std::function<void(Message, DirectoryId from)> on_message;
  // Who was let in, before anything else of it. The answer that tells it who we are.
  std::function<GreetingAnswer(const Greeting&)> on_greeting;
  // Of that name and directory, as it is remembered here.
  std::function<std::optional<Incarnation>(const Greeting&)> last_start_of;
  // Another cluster takes this server for one of its own.
  std::function<void(const Greeting&)> on_foreign_call;
  std::function<void(const AddressBook&)> on_news;
  std::function<void(const Message&, std::string why)> on_drop;
  std::function<void(const NodeId& peer)> on_up;
  std::function<void(const NodeId& peer, std::string why)> on_down;
  std::function<void(const NodeId& peer, std::string why)> on_refused;
  std::function<std::shared_ptr<PeerTraffic>(const NodeId& peer)> traffic_with;
  std::function<void(const std::string& remote, const std::string& why)> on_unproven;  // or empty
};

// The peer port: one inbound link for each server that greets properly, the newest.
class PeerAcceptor : public std::enable_shared_from_this<PeerAcceptor> {
 public:
  PeerAcceptor(boost::asio::io_context& loop,
               const Identity& own,
               const PeerLimits& limits,
               std::shared_ptr<Certificates> certificates,
               AcceptorHandlers handlers);

  // Throws std::runtime_error with a sentence when the address cannot be used.
  void listen(const std::string& host, std::uint16_t port);
  std::uint16_t port() const;

  // Closes the links of servers that are members no longer.
  void set_configuration(const Configuration& next);

  void tell(const std::string& news);

  // Null when there is no accepted link from this peer.
  InboundLink* find(const NodeId& peer) const;

  // Connections that never became a link: refused, silent, or of something else than a server.
  std::uint64_t turned_away() const { return turned_away_; }

  void close();

 private:
  void accept();
  void accepted(boost::asio::ip::tcp::socket socket);
  GreetingAnswer answer(const Greeting& greeting);
  std::optional<Refusal> judge(const Greeting& greeting) const;
  bool is_full_for(const NodeId& peer) const;
  void admit(InboundLink& link);
  void broke(InboundLink& link, const std::string& why);

  Identity own_;
  PeerLimits limits_;
  std::shared_ptr<Certificates> certificates_;
  AcceptorHandlers handlers_;
  Configuration configuration_;
  bool closed_ = false;
  std::uint64_t turned_away_ = 0;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer timer_;
  std::list<std::shared_ptr<InboundLink>> silent_;  // not greeted yet, oldest first
  std::map<NodeId, std::shared_ptr<InboundLink>> accepted_;
};

}  // namespace graftd
