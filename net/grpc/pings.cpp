#include "net/grpc/connection_state.hpp"

#include <algorithm>
#include <utility>

// Delayed PING acknowledgments. gRPC clients size their flow control windows by the data that
// arrives between a PING and its acknowledgment, and send a new PING with the next message. If
// every PING were acknowledged immediately, each small response would cost both sides an extra
// write, read and wakeup. A PING that closely follows an acknowledgment therefore waits until
// Limits::ping_ack_delay has passed, another PING arrives, or enough data has been sent for the
// window size to matter.

namespace graftd::grpc {

void Connection::on_ping(std::span<const std::uint8_t, ping_bytes> bytes) {
  const bool had_pending_ping = pending_ping_.has_value();
  ack_ping();
  std::ranges::copy(bytes, pending_ping_.emplace().begin());
  if (had_pending_ping || http::SteadyClock::now() >= ping_ack_due_) {
    return ack_ping();
  }
  ping_ack_timer_.expires_at(ping_ack_due_);
  ping_ack_timer_.async_wait([weak = weak_from_this()](boost::system::error_code ec) {
    if (const auto self = ec ? nullptr : weak.lock()) {
      self->ack_ping();
    }
  });
}

void Connection::ack_ping() {
  const auto bytes = std::exchange(pending_ping_, std::nullopt);
  if (!bytes || is_closed_) {
    return;
  }
  if (nghttp2_submit_ping(session_, NGHTTP2_FLAG_ACK, bytes->data()) != 0) {
    violation_ = "sends pings but does not read the acknowledgments";
  }
  ping_ack_due_ = http::SteadyClock::now() + limits_.ping_ack_delay;
  sent_since_ping_ack_ = 0;
  schedule_flush();
}

void Connection::record_sent(std::size_t bytes) {
  // Half of a client's initial flow control window.
  constexpr std::size_t ack_threshold_bytes = 32 << 10;
  sent_since_ping_ack_ += bytes;
  if (sent_since_ping_ack_ >= ack_threshold_bytes) {
    ping_ack_due_ = {};
    ack_ping();
  }
}

}  // namespace graftd::grpc
