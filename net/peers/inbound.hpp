#pragma once

#include "core/raft/effects.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"
#include "net/peers/message_handlers.hpp"
#include "net/peers/probe.hpp"
#include "net/peers/query.hpp"
#include "net/peers/stream.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::peers {

class InboundLink;

// The callbacks from an InboundLink to its owner. All must be set. They run on the event loop
// thread, never after close().
struct InboundHandlers {
  MessageHandlers messages;
  // Decides whether to accept a well-formed Hello, and returns the response to send.
  std::function<HelloResponse(const Hello&)> on_hello;
  // Called after an accepting response has been passed to the socket.
  std::function<void(InboundLink&)> on_accepted;
  // Called once when the link has closed itself after an error, a timeout or a rejection.
  std::function<void(InboundLink&, std::string reason)> on_broken;
  // Reports a failed TLS handshake, or a certificate that does not match the node ID in the Hello.
  std::function<void(const std::string& reason)> on_auth_failure;
  QueryHandler on_query{};  // If empty, a query is rejected like a malformed Hello.
};

// A connection that another server opened to this one, used mainly to receive Raft messages. The
// other server must send a Hello within Limits::handshake_timeout. This server also sends on the
// link if it cannot dial that peer, for example because the peer is not in the configuration.
//
// Not thread-safe: use it only on the event loop thread. Must be owned by a shared_ptr.
class InboundLink : public std::enable_shared_from_this<InboundLink> {
 public:
  // Takes ownership of an accepted socket. Nothing is read until start() is called.
  InboundLink(boost::asio::ip::tcp::socket socket,
              raft::Identity self_identity,
              const Limits& limits);

  // Starts the handshake timeout, performs the TLS handshake unless `certificates` is null, and
  // waits for the peer's Hello. Call it once.
  void start(InboundHandlers handlers, const std::shared_ptr<tls::Certificates>& certificates);
  // Queues `message` for the peer. Passes it to on_drop instead if the handshake is incomplete, the
  // link is closed, the message is too large, or the queue is full.
  void send(raft::Message message);

  // Returns true for a minute after a large message was sent. Messages on another connection could
  // overtake it, and Raft would then resend everything that is in transit.
  bool may_have_backlog() const { return Clock::now() < backlog_until_; }

  // Sends `probe` ahead of the queued messages. Does nothing if the link is not established.
  void send_probe(const Probe& probe);
  // Closes the connection and discards the queued messages without calling any handler.
  void close();

  // Adds the bytes that this link has transferred so far to `traffic`, and counts further bytes
  // there.
  void set_traffic_counter(std::shared_ptr<Traffic> traffic) {
    stream_->set_traffic_counter(std::move(traffic));
  }

  // Returns the handshake message (Hello) in which the peer identified itself. It is
  // default-constructed until the handshake has been accepted.
  const Hello& hello() const { return hello_; }

  // Returns the peer's node ID, which is empty until its Hello has been accepted.
  const NodeId& peer() const { return hello_.node; }

  // Returns true if the connection carried a query instead of a handshake.
  bool is_query() const { return is_query_; }

  // Returns true if no frame has arrived for Limits::silent_after.
  bool is_silent() const { return Clock::now() - heard_at_ >= limits_.silent_after; }

  // Records that another process of the same member has asked for a link. A rejected process asks
  // again and again.
  void on_hello_from_other_process();
  // Returns true if frames have kept arriving on this link while that process was asking, which
  // shows that both processes run.
  bool runs_beside_other_process() const;

 private:
  using Clock = std::chrono::steady_clock;

  enum class State : std::uint8_t {
    awaiting_hello,
    accepted,
    // The link ignores further frames, and closes once it has written a rejection or the response
    // to a query.
    closing,
    closed,
  };

  void on_tls_handshake(const tls::HandshakeResult& handshake, bool allows_plaintext);
  void start_reading();
  void on_frame(std::string_view payload);
  void on_hello(std::string_view payload);
  void on_query(const Query& query);
  void respond(const HelloResponse& response);
  // Writes the queued messages if no write is in progress. Closes a closing link once its
  // last frame has been written.
  void flush();
  void on_broken(const std::string& reason);

  raft::Identity identity_;
  Limits limits_;
  InboundHandlers handlers_;
  State state_ = State::awaiting_hello;
  bool is_query_ = false;
  Hello hello_;
  Clock::time_point heard_at_;
  // The first and the latest of a series of Hellos from another process.
  Clock::time_point first_other_hello_at_;
  Clock::time_point last_other_hello_at_;
  SendQueue queue_;
  Clock::time_point backlog_until_;
  std::string frames_;  // Encoded frames for the next write.
  boost::asio::steady_timer timer_;
  std::shared_ptr<Stream> stream_;
};

}  // namespace graftd::peers
