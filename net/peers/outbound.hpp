#pragma once

#include "core/raft/effects.hpp"
#include "core/random.hpp"
#include "net/dns_resolver.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"
#include "net/peers/stream.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd {

// Called on the loop thread, never after close().
struct OutboundHandlers {
  std::function<void(Message, DirectoryId from)> on_message;
  std::function<Greeting()> greeting;  // to say now
  // Who answered: the peer itself, or at a refusal whoever is at its address.
  std::function<void(const GreetingAnswer&)> on_answer;
  std::function<void(const AddressBook&)> on_news;
  std::function<void()> on_up;
  // A link that had come about broke.
  std::function<void(const std::string& why)> on_broken;
  // No link came about: the peer refused it, or was not reached at any of its addresses.
  std::function<void(bool refused, std::string why)> on_failure;
  std::function<void(const Message&, std::string why)> on_drop;
  std::shared_ptr<PeerTraffic> traffic;
};

// The link this server keeps dialling to one member, to send on. Messages wait in a bounded queue
// for as long as one attempt to connect takes; when it fails they are dropped as `down`. A server
// that does not know this one's address yet answers on the same stream.
class OutboundLink : public std::enable_shared_from_this<OutboundLink> {
 public:
  OutboundLink(boost::asio::io_context& loop,
               const Identity& own,
               NodeId peer,
               const PeerLimits& limits,
               std::shared_ptr<Certificates> certificates,
               OutboundHandlers handlers);

  // Dials the first, and after each failure the next. Another directory or first address than
  // before: dials again.
  void set_target(std::vector<std::string> addresses, DirectoryId directory);
  void send(Message message);
  // An answer with news of addresses, as a frame.
  void tell(std::string news);
  // The peer was heard of: there is no need to wait for the next attempt.
  void dial_now();

  const PeerQueue& queue() const { return queue_; }

  bool is_closed() const { return state_ == State::closed; }

  bool is_up() const { return state_ == State::up; }

  // The last attempt failed, and none has come about since.
  bool misses_peer() const { return state_ != State::up && redial_delay_ > Duration::zero(); }

  // Sends what is queued within the farewell, then closes.
  void finish();
  void close();

 private:
  enum class State : std::uint8_t { waiting, dialling, greeting, up, closed };

  const std::string& address() const { return addresses_[tried_ % addresses_.size()]; }

  using Results = std::vector<boost::asio::ip::tcp::endpoint>;

  void dial();
  void resolve();
  void connect(const Results& endpoints);
  void shake_hands();
  void took_handshake(const Handshake& handshake);
  void greet();
  void took_frame(std::string_view payload);
  void took_answer(std::string_view payload);
  void pump();
  void broke(const std::string& why);
  void fail(std::string why, bool refused = false);
  void redial_later();
  void give_up();
  void stop_attempt();
  void after(Duration delay, void (*then)(OutboundLink&));
  void drop_queue(const std::string& why);

  boost::asio::io_context& loop_;
  Identity own_;
  NodeId peer_;
  PeerLimits limits_;
  std::shared_ptr<Certificates> certificates_;
  OutboundHandlers handlers_;
  std::vector<std::string> addresses_;
  std::size_t tried_ = 0;       // of them, since the last link
  std::string failures_;        // at those
  std::string linked_to_;       // the last
  DirectoryId directory_;       // expected
  DirectoryId peer_directory_;  // met

  State state_ = State::waiting;
  bool finishing_ = false;
  bool falls_back_ = false;    // to plain frames, until this attempt has come to something
  std::uint64_t attempt_ = 0;  // handlers of an older one count for nothing
  Duration redial_delay_{};
  std::chrono::steady_clock::time_point up_since_;
  PeerQueue queue_;
  std::string frames_;  // encoded, for the next write
  boost::asio::steady_timer timer_;
  NameLookup lookup_;
  boost::asio::ip::tcp::socket socket_;
  std::shared_ptr<PeerStream> stream_;
  Random random_;
};

}  // namespace graftd
