#include "net/peers/stream.hpp"

#include "core/ensure.hpp"
#include "core/overloaded.hpp"
#include "core/raft/message.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

#include <netinet/tcp.h>
#include <utility>

namespace graftd {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

// A write buffer that one big message has grown beyond this is given back.
constexpr std::size_t outgoing_bytes_kept = std::size_t{4} << 20;

std::string sentence_for(const error_code& error, bool at_boundary) {
  if (error == boost::asio::error::eof) {
    return at_boundary ? "the peer closed the stream" : "the peer closed the stream in mid-message";
  }
  if (error == boost::asio::error::connection_reset || error == boost::asio::error::broken_pipe) {
    return "the peer reset the stream";
  }
  if (error == boost::asio::error::timed_out) {
    return "the peer was silent for too long";
  }
  return "the stream broke: " + error.message();
}

template <int Level, int Name>
using IntegerOption = boost::asio::detail::socket_option::integer<Level, Name>;

constexpr std::size_t message_overhead_bytes = 128;

std::size_t body_weight(const AppendRequest& it) {
  std::size_t bytes = 0;
  for (const Entry& entry : it.entries) {
    bytes += weight_of(entry);
  }
  return bytes;
}

}  // namespace

void tune_peer_socket(tcp::socket& socket, Duration silence_max) {
  const auto ms = static_cast<int>(silence_max.count() / 1000);
  const int seconds = ms < 4000 ? 1 : ms / 4000;
  error_code ignored;  // a socket that the peer has already reset refuses options
  socket.set_option(tcp::no_delay(true), ignored);
  socket.set_option(tcp::socket::keep_alive(true), ignored);
  socket.set_option(IntegerOption<IPPROTO_TCP, TCP_KEEPIDLE>(seconds), ignored);
  socket.set_option(IntegerOption<IPPROTO_TCP, TCP_KEEPINTVL>(seconds), ignored);
  socket.set_option(IntegerOption<IPPROTO_TCP, TCP_KEEPCNT>(3), ignored);
  socket.set_option(IntegerOption<IPPROTO_TCP, TCP_USER_TIMEOUT>(ms), ignored);
}

PeerStream::PeerStream(tcp::socket socket, const PeerLimits& limits)
    : socket_(std::move(socket)), decoder_(greeting_bytes_max) {
  tune_peer_socket(socket_.next_layer(), limits.silence_max);
}

void PeerStream::shake_hands(std::shared_ptr<Certificates> certificates,
                             TlsRole role,
                             std::function<void(const Handshake&)> done) {
  socket_.shake_hands(std::move(certificates),
                      role,
                      {},
                      [self = shared_from_this(), done = std::move(done)](const Handshake& it) {
                        ensure((it.end == Handshake::End::secured) == (it.certified != nullptr),
                               "only members with a name pass the handshake");
                        self->certified_ = it.certified;
                        if (!self->closed_) {
                          done(it);
                        }
                      });
}

std::string PeerStream::doubt_of(const NodeId& claimed) const {
  return !certified_ || certified_->name == claimed.text
             ? ""
             : "the certificate of " + certified_->name + " is not valid for node " + claimed.text;
}

void PeerStream::start(PeerStreamHandlers handlers) {
  handlers_ = std::move(handlers);
  read();
}

void PeerStream::count_for(std::shared_ptr<PeerTraffic> traffic) {
  traffic->received_bytes += traffic_->received_bytes;
  traffic->sent_bytes += traffic_->sent_bytes;
  traffic_ = std::move(traffic);
}

void PeerStream::write(std::string& frames) {
  ensure(!writing(), "one write of a peer stream at a time");
  if (closed_ || frames.empty()) {
    return;
  }
  outgoing_.swap(frames);
  traffic_->sent_bytes += outgoing_.size();
  boost::asio::async_write(socket_,
                           boost::asio::buffer(outgoing_),
                           [self = shared_from_this()](const error_code& error, std::size_t) {
                             if (self->closed_) {
                               return;
                             }
                             if (error) {
                               return self->broke(sentence_for(error, true));
                             }
                             self->outgoing_.clear();
                             if (self->outgoing_.capacity() > outgoing_bytes_kept) {
                               self->outgoing_ = std::string();
                             }
                             self->handlers_.on_written();
                           });
}

void PeerStream::read() {
  const std::span<char> space = decoder_.space();
  socket_.async_read_some(boost::asio::buffer(space.data(), space.size()),
                          [self = shared_from_this()](const error_code& error, std::size_t bytes) {
                            if (self->closed_) {
                              return;
                            }
                            if (error) {
                              return self->broke(sentence_for(error, self->decoder_.at_boundary()));
                            }
                            self->took_bytes(bytes);
                          });
}

void PeerStream::took_bytes(std::size_t bytes) {
  traffic_->received_bytes += bytes;
  decoder_.filled(bytes);
  while (const auto payload = decoder_.next()) {
    handlers_.on_frame(*payload);
    if (closed_) {
      return;
    }
  }
  if (!decoder_.error().empty()) {
    return broke(decoder_.error());
  }
  read_soon();
}

// After the answers to what was read have left: a read that finds nothing is a system call, too.
void PeerStream::read_soon() {
  boost::asio::post(socket_.get_executor(), [self = shared_from_this()] {
    if (!self->closed_) {
      self->read();
    }
  });
}

void PeerStream::broke(std::string why) {
  if (socket_.tls() != nullptr && !socket_.tls()->late_refusal().empty()) {
    why = socket_.tls()->late_refusal();
  }
  close();
  handlers_.on_broken(std::move(why));
}

void PeerStream::close() {
  closed_ = true;
  error_code ignored;
  socket_.shutdown(tcp::socket::shutdown_both, ignored);
  socket_.close(ignored);
}

std::size_t weight_of(const Message& message) {
  return message_overhead_bytes +
         std::visit(overloaded{
                        [](const AppendRequest& it) { return body_weight(it); },
                        [](const InstallRequest& it) { return it.data.size(); },
                        [](const ForwardRequest& it) { return it.data.size(); },
                        [](const ForwardReply& it) { return it.data.size(); },
                        [](const auto&) { return std::size_t{0}; },
                    },
                    message.body);
}

bool PeerQueue::push(Message& message) {
  const std::size_t bytes = weight_of(message);
  const bool fits = messages_.size() < messages_max_ && bytes_ + bytes <= bytes_max_;
  if (!fits && !messages_.empty()) {
    return false;
  }
  bytes_ += bytes;
  messages_.push_back(std::move(message));
  return true;
}

void PeerQueue::encode(std::string& out, std::size_t bytes_max) {
  out += std::exchange(news_, {});
  while (!messages_.empty() && out.size() < bytes_max) {
    const std::size_t start = begin_frame(out);
    encode_message(messages_.front(), out);
    finish_frame(out, start);
    bytes_ -= weight_of(messages_.front());
    messages_.pop_front();
  }
}

std::deque<Message> PeerQueue::take() {
  bytes_ = 0;
  return std::exchange(messages_, {});
}

}  // namespace graftd
