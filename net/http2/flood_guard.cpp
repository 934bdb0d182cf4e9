#include "net/http2/flood_guard.hpp"

#include "net/http2/limits.hpp"

#include <algorithm>

namespace graftd::http2 {

namespace {

constexpr std::int64_t anonymous_frame_allowance = 1000;
constexpr std::int64_t authenticated_frame_allowance = 20'000;
// Further input of an anonymous client waits until the allowance is renewed.
constexpr std::size_t anonymous_byte_allowance = 128 << 10;
// 32 entries. nghttp2 needs quadratic time for long SETTINGS frames (CVE-2020-11080).
constexpr std::size_t settings_bytes_max = 192;

}  // namespace

void FloodGuard::renew(bool is_anonymous) {
  frame_allowance_ = is_anonymous ? anonymous_frame_allowance
                                  : std::max(authenticated_frame_allowance, frame_allowance_ / 2);
  anonymous_byte_allowance_ = anonymous_byte_allowance;
}

void FloodGuard::before_input(std::size_t bytes) {
  anonymous_byte_allowance_ -= std::min(anonymous_byte_allowance_, bytes);
  bytes_since_frame_ += bytes;
}

void FloodGuard::after_input(bool is_anonymous) {
  // nghttp2 discards some frames without a callback. A correct client causes that only with DATA
  // that was in transit when its stream closed, which the window limits.
  if (bytes_since_frame_ > 2 * (is_anonymous ? initial_window_bytes : connection_window_bytes)) {
    violation_ = "sent too many frames that have no effect";
  }
}

void FloodGuard::on_frame_begin(const nghttp2_frame_hd& frame, std::size_t open_streams) {
  switch (frame.type) {
    case NGHTTP2_HEADERS:
      header_block_bytes_ = frame.length;
      --frame_allowance_;
      break;
    case NGHTTP2_CONTINUATION:
      header_block_bytes_ += std::max<std::size_t>(frame.length, 1024);
      if (header_block_bytes_ > 4 * header_bytes_max_) {
        violation_ = "sent a header block that is too large";
      }
      break;
    case NGHTTP2_DATA:
      // A frame of one byte may hold only the length of its padding.
      frame_allowance_ -= frame.length <= 1 ? 1 : 0;
      break;
    case NGHTTP2_SETTINGS:
      // A new initial window size makes nghttp2 visit every stream.
      frame_allowance_ -= 10 + static_cast<std::int64_t>(open_streams / 64);
      if (frame.length > settings_bytes_max) {
        violation_ = "sent too many settings";
      }
      break;
    default:
      --frame_allowance_;
  }
  if (frame_allowance_ < 0) {
    violation_ = "sent too many frames that carry no request";
  }
}

}  // namespace graftd::http2
