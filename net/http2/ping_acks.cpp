#include "net/http2/ping_acks.hpp"

#include <algorithm>

namespace graftd::http2 {

void PingAcks::on_ping(Payload payload, std::weak_ptr<void> owner) {
  const bool had_pending_ping = pending_.has_value();
  acknowledge();
  std::ranges::copy(payload, pending_.emplace().begin());
  if (had_pending_ping || http::SteadyClock::now() >= due_) {
    return acknowledge();
  }
  timer_.expires_at(due_);
  timer_.async_wait([this, owner = std::move(owner)](boost::system::error_code ec) {
    if (const auto alive = ec ? nullptr : owner.lock()) {
      acknowledge();
    }
  });
}

void PingAcks::acknowledge() {
  const auto payload = std::exchange(pending_, std::nullopt);
  if (payload) {
    send_(*payload);
    due_ = http::SteadyClock::now() + delay_;
    sent_since_ack_ = 0;
  }
}

void PingAcks::record_sent(std::size_t bytes) {
  // Half of a client's initial flow control window.
  constexpr std::size_t ack_threshold_bytes = 32 << 10;
  sent_since_ack_ += bytes;
  if (sent_since_ack_ >= ack_threshold_bytes) {
    due_ = {};
    acknowledge();
  }
}

}  // namespace graftd::http2
