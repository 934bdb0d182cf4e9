#pragma once

#include "net/http/socket.hpp"

#include <cstddef>
#include <memory>
#include <utility>

namespace graftd::http {

// Counts the input that a connection discards before it closes.
class DiscardedInput {
 public:
  // The effect of discarded bytes on the connection.
  struct Outcome {
    bool extends_linger = false;  // The client is still sending at a useful rate.
    // The handshake of suspect_probe(), once the input shows that its client was no probe.
    std::unique_ptr<tls::HandshakeResult> failed_handshake;
  };

  // Keeps a failed `handshake` that is to be reported only if a request follows it. Requires:
  // HandshakeResult::probe_bytes_left is set.
  void suspect_probe(const tls::HandshakeResult& handshake) {
    possible_probe_ = std::make_unique<tls::HandshakeResult>(handshake);
  }

  Outcome add(std::size_t size) {
    const std::size_t steps_before = bytes_ / step_bytes;
    bytes_ += size;
    Outcome outcome{.extends_linger = bytes_ / step_bytes > steps_before,
                    .failed_handshake = nullptr};
    if (possible_probe_ && bytes_ > possible_probe_->probe_bytes_left) {
      outcome.failed_handshake = std::move(possible_probe_);
    }
    return outcome;
  }

  std::size_t bytes() const { return bytes_; }

 private:
  static constexpr std::size_t step_bytes = 64 << 10;

  std::size_t bytes_ = 0;
  std::unique_ptr<tls::HandshakeResult> possible_probe_;
};

}  // namespace graftd::http
