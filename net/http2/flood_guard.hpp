#pragma once

#include <cstddef>
#include <cstdint>
#include <nghttp2/nghttp2.h>
#include <string_view>

namespace graftd::http2 {

// Detects floods of frames on one connection.
//
// Frames that carry no request, such as PING, SETTINGS, PRIORITY, WINDOW_UPDATE, RST_STREAM and
// empty DATA, are the means of most published HTTP/2 floods (CVE-2019-9511 to CVE-2019-9518). Each
// is deducted from an allowance, and the connection is closed when that runs out. The allowance is
// renewed at each timeout check, and grows with the calls and responses that justify such frames.
class FloodGuard {
 public:
  explicit FloodGuard(std::size_t header_bytes_max) : header_bytes_max_(header_bytes_max) {}

  // Renews the allowances. Call it before the first input, and then periodically.
  void renew(bool is_anonymous);

  // Allows the client to send `frames` more frames that carry no request.
  void allow(std::size_t frames) { frame_allowance_ += static_cast<std::int64_t>(frames); }

  // Returns false while the input of an anonymous client has to wait for renew().
  bool allows_anonymous_input() const { return anonymous_byte_allowance_ > 0; }

  // Call these before and after `bytes` of input are passed to nghttp2.
  void before_input(std::size_t bytes);
  void after_input(bool is_anonymous);

  void on_frame_begin(const nghttp2_frame_hd& frame, std::size_t open_streams);

  // Records that a valid frame is complete.
  void on_frame_end() { bytes_since_frame_ = 0; }

  // Records a violation that the caller has found. `reason` must be a string literal.
  void report(std::string_view reason) { violation_ = reason; }

  // Returns why the connection must be closed, as a verb phrase whose subject is the client, or an
  // empty string.
  std::string_view violation() const { return violation_; }

 private:
  const std::size_t header_bytes_max_;
  std::int64_t frame_allowance_ = 0;
  std::size_t anonymous_byte_allowance_ = 0;
  std::size_t bytes_since_frame_ = 0;   // Input since the last complete, valid frame.
  std::size_t header_block_bytes_ = 0;  // The size of the current header block on the wire.
  std::string_view violation_;
};

}  // namespace graftd::http2
