#pragma once

#include "core/cluster/dial_error.hpp"
#include "core/raft/effects.hpp"
#include "net/peers/backoff.hpp"
#include "net/peers/dial_rotation.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"
#include "net/peers/loss_detector.hpp"
#include "net/peers/message_handlers.hpp"
#include "net/peers/probe.hpp"
#include "net/peers/stream.hpp"
#include "net/sockets/connector.hpp"
#include "net/sockets/dns_resolver.hpp"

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

// The callbacks from an OutboundLink to its owner, and its traffic counter. All must be set. They
// run on the event loop thread, never after close().
struct OutboundHandlers {
  MessageHandlers messages;
  // Returns the Hello for a new connection attempt.
  std::function<Hello()> make_hello;
  // Receives the response to the Hello. A rejection may come from another server that has the
  // peer's address.
  std::function<void(const HelloResponse&)> on_hello_response;
  // Called when the peer has accepted the handshake.
  std::function<void()> on_up;
  // Called when an established connection breaks. The link redials on its own.
  std::function<void(const std::string& reason)> on_broken;
  // Called each time all of the peer's addresses have failed.
  std::function<void(const DialFailure&)> on_failure;
  std::shared_ptr<Traffic> traffic;  // Counts the bytes of all connections of this link.
};

// The connection that this server dials to one member in order to send Raft messages. It redials
// with exponential backoff until it is closed. While it is not connected, messages wait in a
// bounded queue, and are dropped when the next attempt fails. A peer that cannot dial
// this server sends its messages back on this link.
//
// Not thread-safe: use it only on the event loop thread. Must be owned by a shared_ptr.
class OutboundLink : public std::enable_shared_from_this<OutboundLink> {
 public:
  // Creates a link from this server (`self_identity`) to `peer`. It does not dial until
  // set_target() is called. `loop` must outlive the link. `certificates` is null if TLS is
  // disabled.
  OutboundLink(boost::asio::io_context& loop,
               const raft::Identity& self_identity,
               NodeId peer,
               const Limits& limits,
               std::shared_ptr<tls::Certificates> certificates,
               OutboundHandlers handlers);

  // Sets the peer's "host:port" addresses, which are tried in rotation, and the expected ID of its
  // data directory. If either has changed, dials the first address immediately. An established
  // connection to that address is kept if `storage_id` is unchanged. Requires: `addresses` is not
  // empty.
  void set_target(std::vector<std::string> addresses, StorageId storage_id);
  // Queues `message` for the peer. Passes it to on_drop instead if the link is closed or draining,
  // the message is too large, or the queue is full.
  void send(raft::Message message);
  // Sends `probe` ahead of the queued messages. Does nothing if the link is not established.
  void send_probe(const Probe& probe);
  // Reports that the peer's process `running` is alive. Dials immediately if the link is waiting to
  // redial, or is connected to another process, unless drain() has been called.
  void dial_now(Incarnation running);

  // Returns the incarnation of the connected process, or 0 if the link is not up.
  Incarnation peer_incarnation() const { return is_up() ? peer_incarnation_ : Incarnation{}; }

  // Adds to `losses` what TCP has reported since the previous call. Call it with each probe.
  void count_losses(LinkLosses& losses);

  // Returns the queue of messages that have not been passed to the socket yet.
  const SendQueue& queue() const { return queue_; }

  // Returns true once close() has been called or drain() has finished. A closed link never redials.
  bool is_closed() const { return state_ == State::closed; }

  // Returns true if the link is connected and the peer has accepted the handshake.
  bool is_up() const { return state_ == State::up; }

  // Returns true if the link is down because of a recent failure: the last dial failed, or the last
  // connection broke soon after it was established.
  bool is_unreachable() const { return state_ != State::up && backoff_.has_failed(); }

  // Stops accepting messages, tries to send the queued ones within Limits::drain_timeout, and then
  // closes the link. Unsent messages are reported to on_drop. Used when the peer leaves the
  // configuration.
  void drain();
  // Closes the link permanently. Queued messages are never sent and are not reported to on_drop.
  void close();

 private:
  enum class State : std::uint8_t { backoff, dialing, awaiting_response, up, closed };

  void dial();
  void resolve();
  void connect(const addrinfo* addresses);
  void on_connect_failed(const boost::system::error_code& error);
  void tls_handshake(boost::asio::ip::tcp::socket socket);
  void on_tls_handshake(const tls::HandshakeResult& handshake);
  void send_hello();
  void on_frame(std::string_view payload);
  void on_hello_response(std::string_view payload);
  void flush();
  void on_broken(const std::string& reason);
  // Ends the current attempt, drops the queued messages and schedules the next attempt.
  void fail(DialError error, const std::string& reason, bool rejected = false);
  void schedule_redial();
  void close_and_drop();
  void stop_attempt();
  // Runs `action` after `delay` unless the attempt has ended by then. Replaces any earlier timer.
  void schedule(Duration delay, void (*action)(OutboundLink&));
  void drop_queue(DropReason reason);

  raft::Identity identity_;
  NodeId peer_;
  Limits limits_;
  std::shared_ptr<tls::Certificates> certificates_;
  std::string dialed_host_;  // The host of the current attempt.
  OutboundHandlers handlers_;
  DialRotation rotation_;
  std::string connected_address_;  // The address of the last successful handshake.
  StorageId expected_storage_id_;  // From the configuration.
  StorageId peer_storage_id_;      // From the peer's HelloResponse.
  Incarnation peer_incarnation_;   // From that response too; 0 if it has none.

  State state_ = State::backoff;
  bool draining_ = false;
  bool use_plaintext_ = false;  // Skip TLS in this attempt, because the peer does not use it.
  std::uint64_t attempt_ = 0;   // Identifies the current attempt; older handlers do nothing.
  Backoff backoff_;
  std::chrono::steady_clock::time_point up_since_;
  std::chrono::steady_clock::time_point dialed_at_;
  LossDetector losses_;
  SendQueue queue_;
  std::string frames_;  // Encoded frames for the next write.
  boost::asio::steady_timer timer_;
  net::AsyncResolver resolver_;
  net::Connector connector_;
  std::shared_ptr<Stream> stream_;
};

}  // namespace graftd::peers
