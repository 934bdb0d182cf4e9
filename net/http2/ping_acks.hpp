#pragma once

#include "net/http2/limits.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>

namespace graftd::http2 {

// Delays PING acknowledgments. gRPC clients size their flow control windows by the data that
// arrives between a PING and its acknowledgment, and send a new PING with the next message. If
// every PING were acknowledged immediately, each small response would cost both sides an extra
// write, read and wakeup. A PING that closely follows an acknowledgment therefore waits until
// Limits::ping_ack_delay has passed, another PING arrives, or enough data has been sent for the
// window size to matter.
class PingAcks {
 public:
  static constexpr std::size_t payload_bytes = 8;
  using Payload = std::span<const std::uint8_t, payload_bytes>;

  // `send` sends one acknowledgment.
  PingAcks(http::Timer timer, Duration delay, std::function<void(Payload)> send)
      : timer_(std::move(timer)), delay_(delay), send_(std::move(send)) {}

  // Acknowledges a PING now or later. `owner` is the object that contains this one.
  void on_ping(Payload payload, std::weak_ptr<void> owner);
  // Counts outgoing bytes, and acknowledges a delayed PING once enough have been sent.
  void record_sent(std::size_t bytes);

 private:
  void acknowledge();

  http::Timer timer_;
  const Duration delay_;
  const std::function<void(Payload)> send_;
  std::optional<std::array<std::uint8_t, payload_bytes>> pending_;
  TimePoint due_;  // The earliest time for the next acknowledgment.
  std::size_t sent_since_ack_ = 0;
};

}  // namespace graftd::http2
