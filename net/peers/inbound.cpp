#include "net/peers/inbound.hpp"

#include "core/raft/message.hpp"
#include "net/tls/certificates.hpp"

#include <utility>

namespace graftd::peers {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

}  // namespace

InboundLink::InboundLink(tcp::socket socket, raft::Identity self_identity, const Limits& limits)
    : identity_(std::move(self_identity)),
      limits_(limits),
      queue_(limits.queue_messages_max, limits.queue_bytes_max),
      timer_(socket.get_executor()),
      stream_(std::make_shared<Stream>(std::move(socket), limits)) {}

void InboundLink::start(InboundHandlers handlers,
                        const std::shared_ptr<tls::Certificates>& certificates) {
  handlers_ = std::move(handlers);
  timer_.expires_after(limits_.handshake_timeout);
  timer_.async_wait([self = shared_from_this()](const error_code& error) {
    if (!error && self->state_ != State::accepted && self->state_ != State::closed) {
      self->on_broken("peer handshake timeout");
    }
  });
  if (!certificates) {
    return start_reading();
  }
  stream_->tls_handshake(
      certificates, tls::Role::peer_server, {}, [this, certificates](const auto& handshake) {
        on_tls_handshake(handshake, certificates->allows_plaintext());
      });
}

void InboundLink::on_tls_handshake(const tls::HandshakeResult& handshake, bool allows_plaintext) {
  using Status = tls::HandshakeResult::Status;
  if (handshake.status == Status::established ||
      (handshake.status == Status::plaintext && allows_plaintext)) {
    return start_reading();
  }
  if (handshake.status != Status::disconnected) {
    handlers_.on_auth_failure(handshake.reason);
  }
  on_broken(handshake.reason);
}

void InboundLink::start_reading() {
  stream_->start({
      .on_frame = [this](std::string_view payload) { on_frame(payload); },
      .on_arriving =
          [this] {
            if (state_ == State::accepted) {
              heard_at_ = Clock::now();
              handlers_.messages.on_arriving(hello_.node);
            }
          },
      .on_written = [this] { flush(); },
      .on_broken = [this](const std::string& reason) { on_broken(reason); },
  });
}

void InboundLink::on_frame(std::string_view payload) {
  const auto self = shared_from_this();  // A handler may release this link.
  heard_at_ = Clock::now();
  if (state_ == State::awaiting_hello) {
    const std::optional<Query> query = handlers_.on_query ? decode_query(payload) : std::nullopt;
    return query ? on_query(*query) : on_hello(payload);
  }
  if (state_ == State::closing) {
    return;
  }
  if (const auto probe = decode_probe(payload)) {
    return handlers_.messages.on_probe(hello_.node, *probe);
  }
  auto message = raft::decode_message(payload, hello_.node, identity_.node);
  if (!message) {
    return on_broken("the peer sent an invalid message");
  }
  handlers_.messages.on_message(std::move(*message), hello_.storage_id);
}

void InboundLink::on_query(const Query& query) {
  if (const auto verified = stream_->verify_identity(query.sender); !verified) {
    handlers_.on_auth_failure(verified.error());
    return on_broken(verified.error());
  }
  state_ = State::closing;
  is_query_ = true;
  handlers_.on_query(query, [weak = weak_from_this()](std::string_view body) {
    if (const auto self = weak.lock(); self && self->state_ != State::closed) {
      append_frame(body, self->frames_);
      self->stream_->write(self->frames_);
    }
  });
}

void InboundLink::on_hello(std::string_view payload) {
  auto decoded = decode_hello(payload);
  if (!decoded) {
    return respond({.status = decoded.error().status,
                    .reason = decoded.error().reason,
                    .cluster = identity_.cluster,
                    .node = identity_.node,
                    .storage_id = identity_.storage_id});
  }
  const Hello& hello = *decoded;
  if (const auto verified = stream_->verify_identity(hello.node); !verified) {
    handlers_.on_auth_failure(verified.error());
    return respond(
        {.status = HelloStatus::rejected, .reason = verified.error(), .node = identity_.node});
  }
  const HelloResponse response = handlers_.on_hello(hello);
  if (!response.accepted()) {
    return respond(response);
  }
  hello_ = hello;
  timer_.cancel();
  stream_->set_payload_bytes_max(limits_.message_bytes_max);
  respond(response);
  handlers_.on_accepted(*this);
}

void InboundLink::respond(const HelloResponse& response) {
  if (state_ == State::closed) {
    return;
  }
  state_ = response.accepted() ? State::accepted : State::closing;
  const std::size_t start = begin_frame(frames_);
  encode_hello_response(response, frames_);
  finish_frame(frames_, start);
  stream_->write(frames_);
}

void InboundLink::send(raft::Message message) {
  if (state_ != State::accepted) {
    return handlers_.messages.on_drop(message, DropReason::closed);
  }
  if (approximate_message_bytes(message) > limits_.message_bytes_max) {
    return handlers_.messages.on_drop(message, DropReason::too_long);
  }
  constexpr std::size_t large_message_bytes = 16 << 10;
  if (approximate_message_bytes(message) >= large_message_bytes) {
    backlog_until_ = Clock::now() + std::chrono::minutes(1);
  }
  if (!queue_.push(message)) {
    return handlers_.messages.on_drop(message, DropReason::queue_full);
  }
  flush();
}

void InboundLink::send_probe(const Probe& probe) {
  if (state_ == State::accepted) {
    queue_.push_probe(probe);
    flush();
  }
}

void InboundLink::on_hello_from_other_process() {
  const Clock::time_point now = Clock::now();
  const bool begins_series = now - last_other_hello_at_ > limits_.silent_after;
  if (begins_series) {
    first_other_hello_at_ = now;
  }
  last_other_hello_at_ = now;
}

// The last frames of a process that has just ended can arrive after its successor's first Hello, so
// only a frame that arrives well after that Hello counts.
bool InboundLink::runs_beside_other_process() const {
  return heard_at_ - first_other_hello_at_ > limits_.silent_after / 3;
}

void InboundLink::flush() {
  if (state_ == State::closing && !stream_->is_writing()) {
    return on_broken("refused");
  }
  if (state_ == State::accepted && !stream_->is_writing()) {
    queue_.encode(frames_, limits_.write_bytes_max);
    stream_->write(frames_);
  }
}

void InboundLink::on_broken(const std::string& reason) {
  const auto self = shared_from_this();
  const auto unsent = queue_.drain();
  close();
  for (const raft::Message& message : unsent) {
    handlers_.messages.on_drop(message, DropReason::closed);
  }
  handlers_.on_broken(*this, reason);
}

void InboundLink::close() {
  state_ = State::closed;
  timer_.cancel();
  stream_->close();
}

}  // namespace graftd::peers
