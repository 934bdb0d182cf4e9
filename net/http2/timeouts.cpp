#include "net/http2/timeouts.hpp"

#include <utility>

namespace graftd::http2 {

void Timeouts::on_frame(TimePoint now) {
  // No frame can complete inside a header block or before the first SETTINGS frame.
  incomplete_since_.reset();
  frame_received_at_ = now;
  is_probing_ = false;
}

void Timeouts::on_input_paused(TimePoint now) {
  frame_received_at_ = now;
  if (incomplete_since_) {
    incomplete_since_ = now;
  }
}

Timeouts::Verdict Timeouts::check(TimePoint now, bool has_streams, Duration idle_timeout) {
  if (incomplete_since_ && now - *incomplete_since_ > limits_.header_timeout) {
    return Verdict::header_is_late;
  }
  if (!has_streams && now - stream_closed_at_ > idle_timeout) {
    stream_closed_at_ = now;
    return Verdict::is_idle;
  }
  const auto silence = now - frame_received_at_;
  if (is_probing_ && silence > limits_.ping_interval + limits_.stall_timeout) {
    return Verdict::ping_is_unanswered;
  }
  if (silence > limits_.ping_interval && !is_probing_) {
    is_probing_ = true;
    frame_received_at_ = now - limits_.ping_interval;  // The check itself may be late.
    return Verdict::needs_ping;
  }
  return Verdict::none;
}

}  // namespace graftd::http2
