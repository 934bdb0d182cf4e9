#include "net/peers/stream.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/message.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"
#include "net/tls/certificates.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <fmt/format.h>

#include <netinet/tcp.h>
#include <utility>

namespace graftd::peers {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

// A write buffer that a large message has grown beyond this capacity is freed after the write.
constexpr std::size_t retained_outgoing_bytes_max = std::size_t{4} << 20;

std::string describe_stream_error(const error_code& error, bool at_boundary) {
  if (error == boost::asio::error::eof) {
    return at_boundary ? "the peer closed the stream" : "the peer closed the stream in mid-message";
  }
  if (error == boost::asio::error::connection_reset || error == boost::asio::error::broken_pipe) {
    return "the peer reset the stream";
  }
  if (error == boost::asio::error::timed_out) {
    return "the connection timed out";
  }
  return "the stream broke: " + error.message();
}

void set_tcp_option(tcp::socket& socket, int name, int value) {
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, name, &value, sizeof value);
}

constexpr std::size_t message_overhead_bytes = 128;

std::size_t entries_bytes(const raft::AppendRequest& request) {
  std::size_t bytes = 0;
  for (const Entry& entry : request.entries) {
    bytes += approximate_bytes(entry);
  }
  return bytes;
}

}  // namespace

void configure_socket(tcp::socket& socket, Duration dead_peer_timeout) {
  const auto ms = static_cast<int>(dead_peer_timeout.count() / 1000);
  const int seconds = ms < 4000 ? 1 : ms / 4000;
  error_code ignored;  // Setting options fails if the peer has already reset the connection.
  socket.set_option(tcp::no_delay(true), ignored);
  socket.set_option(tcp::socket::keep_alive(true), ignored);
  set_tcp_option(socket, TCP_KEEPIDLE, seconds);
  set_tcp_option(socket, TCP_KEEPINTVL, seconds);
  set_tcp_option(socket, TCP_KEEPCNT, 3);
  set_tcp_option(socket, TCP_USER_TIMEOUT, ms);
}

Stream::Stream(tcp::socket socket, const Limits& limits)
    : socket_(std::move(socket)), decoder_(hello_bytes_max) {
  configure_socket(socket_.next_layer(), limits.dead_peer_timeout);
}

void Stream::tls_handshake(std::shared_ptr<tls::Certificates> certificates,
                           tls::Role role,
                           std::string host,
                           std::function<void(const tls::HandshakeResult&)> done) {
  const bool names_members = certificates->options().files.empty();
  socket_.async_handshake(
      std::move(certificates),
      role,
      std::move(host),
      [self = shared_from_this(), names_members, done = std::move(done)](
          const tls::HandshakeResult& handshake) {
        ensure((names_members && handshake.status == tls::HandshakeResult::Status::established) ==
                   (handshake.peer_identity != nullptr),
               "exactly the successful handshakes with member certificates yield a peer identity");
        self->peer_identity_ = handshake.peer_identity;
        if (!self->closed_) {
          if (handshake.required_source.empty()) {
            done(handshake);
          } else {
            self->check_source(handshake, done);
          }
        }
      });
}

void Stream::check_source(const tls::HandshakeResult& handshake,
                          std::function<void(const tls::HandshakeResult&)> done) {
  boost::system::error_code error;
  const boost::asio::ip::address source = socket_.next_layer().remote_endpoint(error).address();
  if (error) {
    return done({.reason = error.message()});
  }
  const tls::HandshakeResult mismatch{
      .status = tls::HandshakeResult::Status::rejected,
      .reason = fmt::format("its certificate is not valid for its address {}; add that address to "
                            "the certificate's alternative names",
                            canonical_address(source).to_string())};
  auto& loop = static_cast<boost::asio::io_context&>(
      boost::asio::query(socket_.get_executor(), boost::asio::execution::context));
  source_check_.start(
      loop,
      source,
      handshake.required_source,
      [weak = weak_from_this(), handshake, mismatch, done = std::move(done)](bool matches) {
        if (const auto self = weak.lock(); self != nullptr && !self->closed_) {
          done(matches ? handshake : mismatch);
        }
      });
}

std::expected<void, std::string> Stream::verify_identity(const NodeId& claimed) const {
  if (peer_identity_ && peer_identity_->name != claimed.text) {
    return std::unexpected(fmt::format(
        "the certificate of {} is not valid for node {}", peer_identity_->name, claimed.text));
  }
  return {};
}

void Stream::start(StreamHandlers handlers) {
  handlers_ = std::move(handlers);
  read();
}

void Stream::set_traffic_counter(std::shared_ptr<Traffic> traffic) {
  traffic->received_bytes += traffic_->received_bytes;
  traffic->sent_bytes += traffic_->sent_bytes;
  traffic_ = std::move(traffic);
}

void Stream::write(std::string& frames) {
  ensure(!is_writing(), "a peer stream has at most one write in progress");
  if (closed_ || frames.empty()) {
    return;
  }
  outgoing_.swap(frames);
  traffic_->sent_bytes += outgoing_.size();
  boost::asio::async_write(
      socket_,
      boost::asio::buffer(outgoing_),
      [self = shared_from_this()](const error_code& error, std::size_t) {
        if (self->closed_) {
          return;
        }
        if (error) {
          self->io_error_ = error;
          return self->on_broken(describe_stream_error(error, /*at_boundary=*/true));
        }
        self->outgoing_.clear();
        if (self->outgoing_.capacity() > retained_outgoing_bytes_max) {
          std::string().swap(self->outgoing_);  // Assignment would keep the capacity.
        }
        self->handlers_.on_written();
      });
}

void Stream::read() {
  const std::span<char> space = decoder_.input_buffer();
  socket_.async_read_some(
      boost::asio::buffer(space.data(), space.size()),
      [self = shared_from_this()](const error_code& error, std::size_t bytes) {
        if (self->closed_) {
          return;
        }
        if (error) {
          self->io_error_ = error;
          return self->on_broken(describe_stream_error(error, self->decoder_.at_boundary()));
        }
        self->on_read(bytes);
      });
}

void Stream::on_read(std::size_t bytes) {
  traffic_->received_bytes += bytes;
  const auto now = std::chrono::steady_clock::now();
  if (decoder_.at_boundary()) {
    reported_at_ = now;
  }
  decoder_.commit_input(bytes);
  while (const auto payload = decoder_.next()) {
    reported_at_ = now;
    handlers_.on_frame(*payload);
    if (closed_) {
      return;
    }
  }
  if (decoder_.error()) {
    return on_broken(*decoder_.error());
  }
  if (now - reported_at_ >= raft::MessageArriving::interval) {
    reported_at_ = now;
    handlers_.on_arriving();
  }
  schedule_read();
}

// Posts the next read instead of starting it, so that the replies to the frames just received are
// sent first. Asio tries a read immediately, which costs a system call even if there is no data.
void Stream::schedule_read() {
  boost::asio::post(socket_.get_executor(), [self = shared_from_this()] {
    if (!self->closed_) {
      self->read();
    }
  });
}

void Stream::on_broken(std::string reason) {
  if (socket_.tls() != nullptr && !socket_.tls()->late_rejection().empty()) {
    reason = socket_.tls()->late_rejection();
  }
  close();
  handlers_.on_broken(std::move(reason));
}

void Stream::close() {
  closed_ = true;
  error_code ignored;
  socket_.shutdown(tcp::socket::shutdown_both, ignored);
  socket_.close(ignored);
}

std::size_t approximate_message_bytes(const raft::Message& message) {
  return message_overhead_bytes +
         std::visit(Overloaded{
                        [](const raft::AppendRequest& body) { return entries_bytes(body); },
                        [](const raft::InstallSnapshotRequest& body) { return body.data.size(); },
                        [](const raft::ForwardRequest& body) { return body.data.size(); },
                        [](const raft::ForwardReply& body) { return body.data.size(); },
                        [](const raft::ValueRequest& body) { return body.data.size(); },
                        [](const raft::ValueReply& body) { return body.data.size(); },
                        [](const auto&) { return std::size_t{0}; },
                    },
                    message.body);
}

bool SendQueue::push(raft::Message& message) {
  const std::size_t bytes = approximate_message_bytes(message);
  const bool fits = messages_.size() < messages_max_ && bytes_ + bytes <= bytes_max_;
  if (!fits && !messages_.empty()) {
    return false;
  }
  bytes_ += bytes;
  messages_.push_back(std::move(message));
  return true;
}

void SendQueue::push_probe(const Probe& probe) {
  constexpr std::size_t probe_bytes_max = 256;
  if (probes_.size() < probe_bytes_max) {
    probes_ += encode_probe_frame(probe);
  }
}

void SendQueue::encode(std::string& out, std::size_t bytes_max) {
  out += std::exchange(probes_, {});
  while (!messages_.empty() && out.size() < bytes_max) {
    const std::size_t start = begin_frame(out);
    raft::encode_message(messages_.front(), out);
    finish_frame(out, start);
    bytes_ -= approximate_message_bytes(messages_.front());
    messages_.pop_front();
  }
}

std::deque<raft::Message> SendQueue::drain() {
  bytes_ = 0;
  return std::exchange(messages_, {});
}

}  // namespace graftd::peers
