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

namespace graftd::peers {

// Called on the loop thread, never after close().
struct OutboundHandlers {
  std::function<void(raft::Message, StorageId from)> on_message;
  std::function<Hello()> make_hello;  // to say now
  // Who answered: the peer itself, or at a refusal whoever is at its address.
  std::function<void(const HelloResponse&)> on_hello_response;
  std::function<void(const discovery::AddressBook&)> on_address_update;
  std::function<void()> on_up;
  // A link that had come about broke.
  std::function<void(const std::string& reason)> on_broken;
  // No link came about: the peer refused it, or was not reached at any of its addresses.
  std::function<void(bool rejected, std::string reason)> on_failure;
  std::function<void(const raft::Message&, std::string reason)> on_drop;
  std::shared_ptr<Traffic> traffic;
};

// The link this server keeps dialling to one member, to send on. Messages wait in a bounded queue
// for as long as one attempt to connect takes; when it fails they are dropped as `down`. A server
// that does not know this one's address yet answers on the same stream.
class OutboundLink : public std::enable_shared_from_this<OutboundLink> {
 public:
  OutboundLink(boost::asio::io_context& loop,
               const raft::Identity& self_identity,
               NodeId peer,
               const Limits& limits,
               std::shared_ptr<tls::Certificates> certificates,
               OutboundHandlers handlers);

  // Dials the first, and after each failure the next. Another directory or first address than
  // before: dials again.
  void set_target(std::vector<std::string> addresses, StorageId storage_id);
  void send(raft::Message message);
  // An answer with news of addresses, as a frame.
  void send_address_update(std::string update);
  // The peer was heard of: there is no need to wait for the next attempt.
  void dial_now();

  const SendQueue& queue() const { return queue_; }

  bool is_closed() const { return state_ == State::closed; }

  bool is_up() const { return state_ == State::up; }

  // The last attempt failed, and none has come about since.
  bool is_unreachable() const { return state_ != State::up && redial_delay_ > Duration::zero(); }

  // Sends what is queued within the farewell, then closes.
  void drain();
  void close();

 private:
  enum class State : std::uint8_t { backoff, dialing, awaiting_response, up, closed };

  const std::string& address() const { return addresses_[failed_attempts_ % addresses_.size()]; }

  using Endpoints = std::vector<boost::asio::ip::tcp::endpoint>;

  void dial();
  void resolve();
  void connect(const Endpoints& endpoints);
  void tls_handshake();
  void on_tls_handshake(const tls::HandshakeResult& handshake);
  void send_hello();
  void on_frame(std::string_view payload);
  void on_hello_response(std::string_view payload);
  void flush();
  void on_broken(const std::string& reason);
  void fail(std::string reason, bool rejected = false);
  void schedule_redial();
  void close_and_drop();
  void stop_attempt();
  void schedule(Duration delay, void (*action)(OutboundLink&));
  void drop_queue(const std::string& reason);

  boost::asio::io_context& loop_;
  raft::Identity identity_;
  NodeId peer_;
  Limits limits_;
  std::shared_ptr<tls::Certificates> certificates_;
  OutboundHandlers handlers_;
  std::vector<std::string> addresses_;
  std::size_t failed_attempts_ = 0;  // of them, since the last link
  std::string failures_;             // at those
  std::string connected_address_;    // the last
  StorageId expected_storage_id_;    // expected
  StorageId peer_storage_id_;        // met

  State state_ = State::backoff;
  bool draining_ = false;
  bool use_plaintext_ = false;  // to plain frames, until this attempt has come to something
  std::uint64_t attempt_ = 0;   // handlers of an older one count for nothing
  Duration redial_delay_{};
  std::chrono::steady_clock::time_point up_since_;
  SendQueue queue_;
  std::string frames_;  // encoded, for the next write
  boost::asio::steady_timer timer_;
  net::AsyncResolver resolver_;
  boost::asio::ip::tcp::socket socket_;
  std::shared_ptr<Stream> stream_;
  Random random_;
};

}  // namespace graftd::peers
