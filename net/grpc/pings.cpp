#include "net/grpc/connection_state.hpp"

#include <algorithm>
#include <utility>

// gRPC's clients size their windows by what comes between a ping and its echo, and ping again with
// the next message. Echoed at once, each small answer costs both sides another write, read and
// wake-up. So a ping that comes right after an echo waits: until the pause is over, another one
// comes, or so much was sent that windows matter.

namespace graftd {

void GrpcConnection::on_ping(std::span<const std::uint8_t, ping_bytes> bytes) {
  const bool is_second = ping_.has_value();
  echo_ping();
  std::ranges::copy(bytes, ping_.emplace().begin());
  if (is_second || HttpClock::now() >= echo_due_) {
    return echo_ping();
  }
  echo_timer_.expires_at(echo_due_);
  echo_timer_.async_wait([weak = weak_from_this()](boost::system::error_code ec) {
    if (const auto self = ec ? nullptr : weak.lock()) {
      self->echo_ping();
    }
  });
}

void GrpcConnection::echo_ping() {
  const auto bytes = std::exchange(ping_, std::nullopt);
  if (!bytes || ended_) {
    return;
  }
  if (nghttp2_submit_ping(session_, NGHTTP2_FLAG_ACK, bytes->data()) != 0) {
    return end_because("sends pings but does not read the acknowledgments");
  }
  echo_due_ = HttpClock::now() + limits_.echo_pause;
  sent_since_echo_ = 0;
  speak_later();
}

void GrpcConnection::note_sent(std::size_t bytes) {
  constexpr std::size_t much = 32 << 10;  // half of the window that a client begins with
  sent_since_echo_ += bytes;
  if (sent_since_echo_ >= much) {
    echo_due_ = {};
    echo_ping();
  }
}

}  // namespace graftd
