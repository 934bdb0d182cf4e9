#include "net/peers/outbound.hpp"

#include "core/cluster/entry.hpp"
#include "core/raft/message.hpp"
#include "core/text/host_port.hpp"
#include "net/peers/handshake.hpp"
#include "net/tls/certificates.hpp"

#include <utility>

namespace graftd::peers {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;
using Clock = std::chrono::steady_clock;

DialError to_dial_error(const error_code& error) {
  namespace errors = boost::asio::error;
  if (error == errors::connection_refused) {
    return DialError::refused;
  }
  if (error == errors::connection_reset || error == errors::broken_pipe) {
    return DialError::reset;
  }
  if (error == errors::timed_out || error == errors::network_unreachable) {
    return DialError::unreachable;
  }
  return DialError::other;
}

}  // namespace

OutboundLink::OutboundLink(boost::asio::io_context& loop,
                           const raft::Identity& self_identity,
                           NodeId peer,
                           const Limits& limits,
                           std::shared_ptr<tls::Certificates> certificates,
                           OutboundHandlers handlers)
    : identity_(self_identity),
      peer_(std::move(peer)),
      limits_(limits),
      certificates_(std::move(certificates)),
      handlers_(std::move(handlers)),
      backoff_(
          limits.redial_min,
          limits.redial_max,
          digest_of(self_identity.node.text + peer_.text).value ^ self_identity.storage_id.value),
      queue_(limits.queue_messages_max, limits.queue_bytes_max),
      timer_(loop),
      resolver_(loop),
      connector_(loop) {}

void OutboundLink::set_target(std::vector<std::string> addresses, StorageId storage_id) {
  if (state_ == State::closed ||
      (addresses == rotation_.addresses() && storage_id == expected_storage_id_)) {
    return;
  }
  const bool storage_changed = expected_storage_id_ != storage_id;
  expected_storage_id_ = storage_id;
  rotation_ = DialRotation(std::move(addresses));
  if (state_ == State::up && !storage_changed && rotation_.address() == connected_address_) {
    return;
  }
  use_plaintext_ = false;
  backoff_.reset();
  dial();
}

void OutboundLink::send_probe(const Probe& probe) {
  if (state_ == State::up && !draining_) {
    queue_.push_probe(probe);
    flush();
  }
}

void OutboundLink::count_losses(LinkLosses& losses) {
  losses_.count(is_up() ? std::optional(stream_->tcp_counters()) : std::nullopt, losses);
}

void OutboundLink::send(raft::Message message) {
  if (state_ == State::closed || draining_) {
    return handlers_.messages.on_drop(message, DropReason::closed);
  }
  if (approximate_message_bytes(message) > limits_.message_bytes_max) {
    return handlers_.messages.on_drop(message, DropReason::too_long);
  }
  if (!queue_.push(message)) {
    return handlers_.messages.on_drop(message, DropReason::queue_full);
  }
  flush();
}

void OutboundLink::dial_now(Incarnation running) {
  const bool is_stale = peer_incarnation() != Incarnation{} && peer_incarnation() != running;
  if ((state_ == State::backoff || is_stale) && !draining_) {
    dial();
  }
}

void OutboundLink::drain() {
  if (state_ == State::closed || draining_) {
    return;
  }
  if (state_ == State::backoff) {
    return close_and_drop();
  }
  schedule(limits_.drain_timeout, [](OutboundLink& link) { link.close_and_drop(); });
  draining_ = true;
  flush();
}

void OutboundLink::close_and_drop() {
  close();
  drop_queue(DropReason::closed);
}

void OutboundLink::close() {
  state_ = State::closed;
  stop_attempt();
}

// Cancels the current attempt or connection. Its pending handlers see that attempt_ has changed and
// do nothing.
void OutboundLink::stop_attempt() {
  ++attempt_;
  timer_.cancel();
  resolver_.cancel();
  connector_.cancel();
  if (stream_) {
    stream_->close();
    stream_.reset();
  }
}

// Runs `action` after `delay`, in place of the previously scheduled action. A draining link keeps
// its drain deadline instead; every action that it can schedule closes it.
void OutboundLink::schedule(Duration delay, void (*action)(OutboundLink&)) {
  if (!draining_) {
    timer_.expires_after(delay);
  }
  timer_.async_wait(
      [self = shared_from_this(), attempt = attempt_, action](const error_code& error) {
        if (!error && attempt == self->attempt_) {
          action(*self);
        }
      });
}

void OutboundLink::dial() {
  stop_attempt();
  state_ = State::dialing;
  dialed_at_ = Clock::now();
  schedule(limits_.connect_timeout, [](OutboundLink& link) {
    if (link.stream_) {
      link.fail(DialError::tls_timeout, "TLS handshake timeout");
    } else if (link.connector_.is_connecting()) {
      link.on_connect_failed(link.connector_.give_up());
    } else {
      link.fail(DialError::dns, "DNS lookup timeout");
    }
  });
  resolve();
}

void OutboundLink::resolve() {
  const auto address = parse_host_port(rotation_.address());
  if (!address) {
    return fail(DialError::other, "the address is not host:port");
  }
  dialed_host_ = address->host;
  resolver_.resolve(address->host, address->port, [this](net::AsyncResolver::Result result) {
    const auto self = shared_from_this();  // A handler may release this link.
    if (!result) {
      return fail(DialError::dns, result.error().message);
    }
    connect(result->get());
  });
}

void OutboundLink::connect(const addrinfo* addresses) {
  connector_.connect(
      addresses, dialed_at_ + limits_.connect_timeout, [this](net::Connector::Result result) {
        const auto self = shared_from_this();  // A handler may release this link.
        if (!result) {
          return on_connect_failed(result.error());
        }
        tls_handshake(*std::move(result));
      });
}

void OutboundLink::on_connect_failed(const error_code& error) {
  if (error == boost::asio::error::timed_out) {
    return fail(DialError::other, "connection timeout");
  }
  fail(to_dial_error(error), error.message());
}

void OutboundLink::tls_handshake(tcp::socket socket) {
  stream_ = std::make_shared<Stream>(std::move(socket), limits_);
  stream_->set_traffic_counter(handlers_.traffic);
  if (!certificates_ || use_plaintext_) {
    return send_hello();
  }
  stream_->tls_handshake(
      certificates_,
      tls::Role::peer_client,
      dialed_host_,
      [this](const tls::HandshakeResult& handshake) { on_tls_handshake(handshake); });
}

void OutboundLink::on_tls_handshake(const tls::HandshakeResult& handshake) {
  const auto self = shared_from_this();  // A handler may release this link.
  if (handshake.status == tls::HandshakeResult::Status::established) {
    return send_hello();
  }
  if (handshake.status == tls::HandshakeResult::Status::plaintext &&
      certificates_->allows_plaintext()) {
    use_plaintext_ = true;
    return dial();
  }
  const bool is_about_certificate = handshake.certificate_problem != tls::CertificateProblem::none;
  fail(is_about_certificate ? DialError::certificate : DialError::other,
       handshake.reason,
       handshake.status == tls::HandshakeResult::Status::rejected);
}

void OutboundLink::send_hello() {
  state_ = State::awaiting_response;
  stream_->start({
      .on_frame = [this](std::string_view payload) { on_frame(payload); },
      .on_arriving =
          [this] {
            if (state_ == State::up) {
              handlers_.messages.on_arriving(peer_);
            }
          },
      .on_written = [this] { flush(); },
      .on_broken = [this](const std::string& reason) { on_broken(reason); },
  });
  std::string frames;
  const std::size_t start = begin_frame(frames);
  encode_hello(handlers_.make_hello(), frames);
  finish_frame(frames, start);
  stream_->write(frames);
  schedule(limits_.handshake_timeout,
           [](OutboundLink& link) { link.fail(DialError::other, "peer handshake timeout"); });
}

void OutboundLink::on_frame(std::string_view payload) {
  const auto self = shared_from_this();  // A handler may release this link.
  if (state_ == State::awaiting_response) {
    return on_hello_response(payload);
  }
  if (const auto probe = decode_probe(payload)) {
    return handlers_.messages.on_probe(peer_, *probe);
  }
  auto message = raft::decode_message(payload, peer_, identity_.node);
  if (!message) {
    return on_broken("the peer sent an invalid message");
  }
  handlers_.messages.on_message(std::move(*message), peer_storage_id_);
}

void OutboundLink::on_hello_response(std::string_view payload) {
  auto response = decode_hello_response(payload);
  if (!response) {
    return fail(DialError::other, "the remote server is not a graftd peer");
  }
  // Another member may have this address and may reject the Hello with its own certificate. Only
  // the expected peer may accept the Hello or declare this server superseded.
  auto verified = stream_->verify_identity(response->node);
  if (verified && (response->accepted() || response->status == HelloStatus::superseded)) {
    verified = stream_->verify_identity(peer_);
  }
  if (!verified) {
    return fail(DialError::certificate, verified.error(), /*rejected=*/true);
  }
  if (const auto supported = require_supported_version(response->max_version); !supported) {
    return fail(DialError::other, supported.error().reason, /*rejected=*/true);
  }
  if (!response->accepted()) {
    const std::uint64_t attempt = attempt_;
    handlers_.on_hello_response(*response);
    if (attempt == attempt_) {  // Otherwise the handler has closed the link.
      fail(DialError::other, response->reason, response->status != HelloStatus::unavailable);
    }
    return;
  }
  if (!draining_) {
    timer_.cancel();
  }
  peer_storage_id_ = response->storage_id;
  peer_incarnation_ =
      response->incarnations.empty() ? Incarnation{} : response->incarnations.front();
  state_ = State::up;
  use_plaintext_ = false;
  up_since_ = Clock::now();
  losses_.on_connected(std::chrono::duration_cast<Duration>(up_since_ - dialed_at_),
                       rotation_.is_first_attempt());
  connected_address_ = rotation_.address();
  rotation_.on_success();
  stream_->set_payload_bytes_max(limits_.message_bytes_max);
  handlers_.on_hello_response(*response);
  if (state_ != State::up) {
    return;
  }
  handlers_.on_up();
  flush();
}

// Batches the queued messages into one write. Messages queued during that write go into the next.
void OutboundLink::flush() {
  if (state_ != State::up || stream_->is_writing()) {
    return;
  }
  if (draining_ && queue_.empty()) {
    return close();
  }
  queue_.encode(frames_, limits_.write_bytes_max);
  stream_->write(frames_);
}

void OutboundLink::on_broken(const std::string& reason) {
  const auto self = shared_from_this();
  if (draining_ || state_ != State::up) {
    return fail(to_dial_error(stream_->io_error()), reason);
  }
  if (Clock::now() - up_since_ < limits_.stable_after) {
    schedule_redial();
  } else {
    backoff_.reset();
    dial();
  }
  if (state_ != State::closed) {
    handlers_.on_broken(reason);
  }
}

// The queued messages are dropped because they would be stale by the time the peer is reachable.
void OutboundLink::fail(DialError error, const std::string& reason, bool rejected) {
  if (draining_) {
    return close_and_drop();
  }
  const std::optional<DialFailure> failure = rotation_.on_failure(error, reason, rejected);
  schedule_redial();
  drop_queue(DropReason::down);
  if (failure) {
    handlers_.on_failure(*failure);
  }
}

void OutboundLink::schedule_redial() {
  stop_attempt();
  use_plaintext_ = false;
  state_ = State::backoff;
  schedule(backoff_.next_delay(), [](OutboundLink& link) { link.dial(); });
}

void OutboundLink::drop_queue(DropReason reason) {
  for (const raft::Message& message : queue_.drain()) {
    handlers_.messages.on_drop(message, reason);
  }
}

}  // namespace graftd::peers
