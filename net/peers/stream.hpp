#pragma once

#include "core/raft/message.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/stats.hpp"
#include "net/tls/socket.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::peers {

// Called on the loop thread, never after close().
struct StreamHandlers {
  std::function<void(std::string_view payload)> on_frame;
  std::function<void()> on_written;
  std::function<void(std::string reason)> on_broken;  // once; the stream is closed then
};

// Frames over one connected socket, in both directions. One write at a time: the owner waits for
// on_written. The owner keeps it in a shared_ptr because Asio's handlers outlive its interest.
class Stream : public std::enable_shared_from_this<Stream> {
 public:
  Stream(boost::asio::ip::tcp::socket socket, const Limits& limits);

  // Before start(). `done` is never called after close().
  void tls_handshake(std::shared_ptr<tls::Certificates> certificates,
                     tls::Role role,
                     std::function<void(const tls::HandshakeResult&)> done);

  // Why the other end cannot be this member; empty when it is, and without TLS.
  std::string verify_identity(const NodeId& claimed) const;

  // Until set_payload_bytes_max says otherwise, frames may only be as long as a greeting.
  void start(StreamHandlers handlers);

  void set_payload_bytes_max(std::size_t bytes) { decoder_.set_payload_bytes_max(bytes); }

  // Whose bytes they are, when that is known; those before are counted, too.
  void set_traffic_counter(std::shared_ptr<Traffic> traffic);

  bool is_writing() const { return !outgoing_.empty(); }

  // Takes the bytes out of `frames` and leaves an empty buffer to fill for the next write.
  void write(std::string& frames);

  void close();

 private:
  void read();
  void schedule_read();
  void on_read(std::size_t bytes);
  void on_broken(std::string reason);

  tls::Socket<boost::asio::any_io_executor> socket_;
  std::shared_ptr<const net::PeerIdentity> peer_identity_;
  StreamHandlers handlers_;
  FrameDecoder decoder_;
  std::string outgoing_;
  std::shared_ptr<Traffic> traffic_ = std::make_shared<Traffic>();
  bool closed_ = false;
};

// No delay for small writes, and silent loss noticed within `silence_max`.
void configure_socket(boost::asio::ip::tcp::socket& socket, Duration dead_peer_timeout);

// Bytes a message takes, near enough for limits.
std::size_t approximate_message_bytes(const raft::Message& message);

// Messages on their way to one peer, bounded in number and bytes.
class SendQueue {
 public:
  SendQueue(std::size_t messages_max, std::size_t bytes_max)
      : messages_max_(messages_max), bytes_max_(bytes_max) {}

  bool empty() const { return messages_.empty() && address_update_.empty(); }

  std::size_t messages() const { return messages_.size(); }

  std::size_t bytes() const { return bytes_; }

  // False, and the message untouched, when the queue is full. An empty queue takes any message.
  bool push(raft::Message& message);

  // A whole frame that leaves before all messages; a newer one takes the place of an older.
  void set_address_update(std::string frame) { address_update_ = std::move(frame); }

  // Moves messages from the front into frames until `out` holds `bytes_max` or the queue is empty.
  void encode(std::string& out, std::size_t bytes_max);

  std::deque<raft::Message> drain();

 private:
  std::size_t messages_max_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<raft::Message> messages_;
  std::string address_update_;
};

}  // namespace graftd::peers
