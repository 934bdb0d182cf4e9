#pragma once

#include "core/raft/message.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/probe.hpp"
#include "net/peers/source_check.hpp"
#include "net/peers/stats.hpp"
#include "net/sockets/tcp_counters.hpp"
#include "net/tls/socket.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::peers {

// The callbacks from a Stream to its owner. All must be set. They run on the event loop thread, and
// not after the owner has called close().
struct StreamHandlers {
  // Receives the payload of each frame, which is valid only during the call.
  std::function<void(std::string_view payload)> on_frame;
  // Called at most once per raft::MessageArriving::interval while one frame keeps arriving.
  std::function<void()> on_arriving;
  // Called when a write has completed, so that the next one can start.
  std::function<void()> on_written;
  // Called once after an I/O error, a decoding error or end of file. The stream is already closed.
  std::function<void(std::string reason)> on_broken;
};

// Reads and writes frames on one connected TCP socket, optionally with TLS. Only one write can be
// in progress; the owner waits for on_written before it starts the next.
//
// Use it only on the event loop thread. Must be owned by a shared_ptr, because pending Asio
// handlers keep the stream alive after its owner has released it.
class Stream : public std::enable_shared_from_this<Stream> {
 public:
  // Takes ownership of a connected socket and sets its TCP options. Nothing is read until start().
  Stream(boost::asio::ip::tcp::socket socket, const Limits& limits);

  // Performs the TLS handshake in the given role and passes the result to `done`, unless close() is
  // called first. Call it before start(), or not at all for a plaintext connection.
  // `host` is the dialed host, or empty on an accepted connection, whose source address is checked
  // against tls::HandshakeResult::required_source.
  void tls_handshake(std::shared_ptr<tls::Certificates> certificates,
                     tls::Role role,
                     std::string host,
                     std::function<void(const tls::HandshakeResult&)> done);

  // Returns the error of the read or write that broke the stream, if any.
  const boost::system::error_code& io_error() const { return io_error_; }

  // Returns an error message if the peer's TLS certificate is not for the node `claimed`. Succeeds
  // if the connection does not use TLS, or if the certificates are separate files, whose names are
  // not node IDs.
  std::expected<void, std::string> verify_identity(const NodeId& claimed) const;

  // Starts reading frames and passing them to `handlers`. Payloads are limited to hello_bytes_max
  // until set_payload_bytes_max() is called.
  void start(StreamHandlers handlers);

  // Sets the maximum payload length of incoming frames. A larger frame closes the stream.
  void set_payload_bytes_max(std::size_t bytes) { decoder_.set_payload_bytes_max(bytes); }

  // Adds the bytes that this stream has transferred so far to `traffic`, and counts further bytes
  // there. Call it once the peer is known.
  void set_traffic_counter(std::shared_ptr<Traffic> traffic);

  // Returns the kernel's statistics of the connection.
  net::TcpCounters tcp_counters() {
    return net::read_tcp_counters(socket_.next_layer().native_handle());
  }

  // Returns true from write() until the write has completed.
  bool is_writing() const { return !outgoing_.empty(); }

  // Starts writing the encoded `frames`, and leaves an empty buffer in `frames` for reuse. Does
  // nothing if `frames` is empty or the stream is closed. Requires: !is_writing().
  void write(std::string& frames);

  // Closes the socket and abandons any write in progress. No handler is called afterward.
  void close();

 private:
  void check_source(const tls::HandshakeResult& handshake,
                    std::function<void(const tls::HandshakeResult&)> done);
  void read();
  void schedule_read();
  void on_read(std::size_t bytes);
  void on_broken(std::string reason);

  tls::Socket<boost::asio::any_io_executor> socket_;
  std::shared_ptr<const net::PeerIdentity> peer_identity_;  // Null without a member certificate.
  SourceCheck source_check_;
  StreamHandlers handlers_;
  FrameDecoder decoder_;
  std::chrono::steady_clock::time_point reported_at_;  // Or when the incomplete frame began.
  std::string outgoing_;                               // The bytes of the write in progress.
  std::shared_ptr<Traffic> traffic_ = std::make_shared<Traffic>();
  boost::system::error_code io_error_;
  bool closed_ = false;
};

// Enables TCP_NODELAY, and sets TCP keepalive and TCP_USER_TIMEOUT so that an unresponsive peer is
// detected within about `dead_peer_timeout`. Ignores errors.
void configure_socket(boost::asio::ip::tcp::socket& socket, Duration dead_peer_timeout);

// Returns an estimate of the size of `message` for queue and size limits: its entries or data plus
// a fixed overhead.
std::size_t approximate_message_bytes(const raft::Message& message);

// A FIFO queue of the Raft messages waiting to be sent to one peer, limited in number and bytes.
// Not thread-safe.
class SendQueue {
 public:
  // Creates a queue for at most `messages_max` messages and `bytes_max` bytes, as estimated by
  // approximate_message_bytes().
  SendQueue(std::size_t messages_max, std::size_t bytes_max)
      : messages_max_(messages_max), bytes_max_(bytes_max) {}

  // Returns true if there is nothing to send: no Raft message or probe.
  bool empty() const { return messages_.empty() && probes_.empty(); }

  // Returns the number of queued messages.
  std::size_t messages() const { return messages_.size(); }

  // Returns the estimated size of the queued messages (see approximate_message_bytes()).
  std::size_t bytes() const { return bytes_; }

  // Moves `message` to the back of the queue. Returns false, leaving `message` unchanged, if that
  // would exceed a limit. A queue without messages accepts a message of any size.
  bool push(raft::Message& message);

  // Queues `probe` ahead of all messages. Drops it if a few probes are already waiting.
  void push_probe(const Probe& probe);

  // Moves queued data to `out` as wire frames: first the probes, if
  // any, then messages until `out` has at least `bytes_max` bytes or the queue is empty.
  void encode(std::string& out, std::size_t bytes_max);

  // Removes and returns all queued messages, oldest first.
  std::deque<raft::Message> drain();

 private:
  std::size_t messages_max_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<raft::Message> messages_;
  std::string probes_;  // Encoded frames.
};

}  // namespace graftd::peers
