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

namespace graftd {

// Called on the loop thread, never after close().
struct PeerStreamHandlers {
  std::function<void(std::string_view payload)> on_frame;
  std::function<void()> on_written;
  std::function<void(std::string why)> on_broken;  // once; the stream is closed then
};

// Frames over one connected socket, in both directions. One write at a time: the owner waits for
// on_written. The owner keeps it in a shared_ptr because Asio's handlers outlive its interest.
class PeerStream : public std::enable_shared_from_this<PeerStream> {
 public:
  PeerStream(boost::asio::ip::tcp::socket socket, const PeerLimits& limits);

  // Before start(). `done` is never called after close().
  void shake_hands(std::shared_ptr<Certificates> certificates,
                   TlsRole role,
                   std::function<void(const Handshake&)> done);

  // Why the other end cannot be this member; empty when it is, and without TLS.
  std::string doubt_of(const NodeId& claimed) const;

  // Until set_payload_bytes_max says otherwise, frames may only be as long as a greeting.
  void start(PeerStreamHandlers handlers);

  void set_payload_bytes_max(std::size_t bytes) { decoder_.set_payload_bytes_max(bytes); }

  // Whose bytes they are, when that is known; those before are counted, too.
  void count_for(std::shared_ptr<PeerTraffic> traffic);

  bool writing() const { return !outgoing_.empty(); }

  // Takes the bytes out of `frames` and leaves an empty buffer to fill for the next write.
  void write(std::string& frames);

  void close();

 private:
  void read();
  void read_soon();
  void took_bytes(std::size_t bytes);
  void broke(std::string why);

  TlsSocket<boost::asio::any_io_executor> socket_;
  std::shared_ptr<const Certified> certified_;
  PeerStreamHandlers handlers_;
  FrameDecoder decoder_;
  std::string outgoing_;
  std::shared_ptr<PeerTraffic> traffic_ = std::make_shared<PeerTraffic>();
  bool closed_ = false;
};

// No delay for small writes, and silent loss noticed within `silence_max`.
void tune_peer_socket(boost::asio::ip::tcp::socket& socket, Duration silence_max);

// Bytes a message takes, near enough for limits.
std::size_t weight_of(const Message& message);

// Messages on their way to one peer, bounded in number and bytes.
class PeerQueue {
 public:
  PeerQueue(std::size_t messages_max, std::size_t bytes_max)
      : messages_max_(messages_max), bytes_max_(bytes_max) {}

  bool empty() const { return messages_.empty() && news_.empty(); }

  std::size_t messages() const { return messages_.size(); }

  std::size_t bytes() const { return bytes_; }

  // False, and the message untouched, when the queue is full. An empty queue takes any message.
  bool push(Message& message);

  // A whole frame that leaves before all messages; a newer one takes the place of an older.
  void set_news(std::string frame) { news_ = std::move(frame); }

  // Moves messages from the front into frames until `out` holds `bytes_max` or the queue is empty.
  void encode(std::string& out, std::size_t bytes_max);

  std::deque<Message> take();

 private:
  std::size_t messages_max_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<Message> messages_;
  std::string news_;
};

}  // namespace graftd
