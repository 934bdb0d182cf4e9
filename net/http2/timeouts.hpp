#pragma once

#include "net/http2/limits.hpp"

#include <cstdint>
#include <optional>

namespace graftd::http2 {

// Decides when a connection as a whole has timed out. One periodic check compares timestamps, so
// nothing needs a timer of its own.
class Timeouts {
 public:
  enum class Verdict : std::uint8_t {
    none,
    header_is_late,
    is_idle,
    needs_ping,  // The caller must send a PING.
    ping_is_unanswered,
  };

  // `limits` must outlive this object.
  Timeouts(const Limits& limits, TimePoint now)
      : limits_(limits), frame_received_at_(now), stream_closed_at_(now), incomplete_since_(now) {}

  void on_header_begin(TimePoint now) { incomplete_since_ = now; }

  void on_stream_close(TimePoint now) { stream_closed_at_ = now; }

  // Records that a frame is complete.
  void on_frame(TimePoint now);
  // Records that the server is not reading, so that the client's silence means nothing.
  void on_input_paused(TimePoint now);

  // Returns what is due at `now`. `idle_timeout` applies only if there are no streams.
  Verdict check(TimePoint now, bool has_streams, Duration idle_timeout);

 private:
  const Limits& limits_;
  TimePoint frame_received_at_;
  TimePoint stream_closed_at_;
  // Set while the client's first SETTINGS frame or a header block is incomplete.
  std::optional<TimePoint> incomplete_since_;
  bool is_probing_ = false;  // A PING has been sent, and no frame has arrived since.
};

}  // namespace graftd::http2
