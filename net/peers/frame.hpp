#pragma once

#include "core/base/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace graftd::peers {

// The size of a frame header. A peer connection carries a sequence of frames:
//
//   u32 payload length, u32 checksum of the payload, u32 checksum of these eight bytes, payload
//
// The integers are little-endian. The header has its own checksum so that a corrupt length is
// detected immediately, rather than after waiting for gigabytes that never arrive.
constexpr std::size_t frame_header_bytes = 12;

// The default limit for the payload of one frame. A header with a larger length is a decoding
// error, which closes the connection.
constexpr std::size_t frame_payload_bytes_max = std::size_t{32} << 20;

// Returns the low 32 bits of the 64-bit XXH3 hash of `bytes`.
std::uint32_t frame_checksum(std::string_view bytes);

// Starts a frame by appending a placeholder header to `out`, and returns the header's offset.
// Append the payload to `out`, then pass the offset to finish_frame().
std::size_t begin_frame(std::string& out);
// Completes a frame by filling in its header at offset `start`, which begin_frame() returned. The
// payload is everything in `out` after that header.
void finish_frame(std::string& out, std::size_t start);

// Appends a complete frame, a header followed by `payload`, to `out`.
void append_frame(std::string_view payload, std::string& out);

// Splits a byte stream, received in chunks of any size, into frame payloads and verifies their
// checksums. Read into input_buffer(), call commit_input(), then call next() until it returns
// nullopt. Memory grows with the bytes actually received, never with the length in a header.
class FrameDecoder {
 public:
  // Creates a decoder that fails on a frame whose payload exceeds `payload_bytes_max`.
  explicit FrameDecoder(std::size_t payload_bytes_max = frame_payload_bytes_max)
      : payload_bytes_max_(payload_bytes_max) {}

  // Returns the buffer into which the caller reads the next bytes of the stream; it is never empty.
  // Invalidates the payloads that next() has returned.
  std::span<char> input_buffer();
  // Records that the caller has written `bytes` bytes to the start of input_buffer().
  void commit_input(std::size_t bytes);

  // Returns the next complete payload, which is valid until input_buffer() is called. Returns
  // nullopt if more input is needed or if decoding has failed; error() distinguishes the two.
  std::optional<std::string_view> next();

  // Returns why decoding failed (a checksum mismatch or an oversized frame), if it has. A failure
  // is permanent.
  const std::optional<std::string>& error() const { return error_; }

  // Returns true if no undecoded bytes are buffered. A stream that ends while this is false was
  // truncated in the middle of a frame.
  bool at_boundary() const { return begin_ == end_; }

  // Sets the maximum payload length for the frames whose headers have not been checked yet.
  void set_payload_bytes_max(std::size_t bytes) { payload_bytes_max_ = bytes; }

 private:
  bool check_header();

  std::size_t payload_bytes_max_;
  std::string buffer_;
  std::size_t begin_ = 0;  // The offset of the first byte that next() has not consumed.
  std::size_t end_ = 0;    // The end of the received bytes.
  bool header_checked_ = false;
  std::optional<std::string> error_;
};

// The size limits and timeouts of peer connections.
struct Limits {
  // The maximum size of a Raft message. Receiving a larger one closes the connection; sending one
  // drops the message.
  std::size_t message_bytes_max = frame_payload_bytes_max;
  // The limits of each link's send queue, not counting the write in progress. Beyond either limit a
  // new message is dropped and reported to on_drop, which is safe because Raft tolerates loss.
  std::size_t queue_messages_max = 4096;
  std::size_t queue_bytes_max = std::size_t{64} << 20;
  // Messages are batched into one socket write until it reaches this size. The last message can
  // make the write larger.
  std::size_t write_bytes_max = std::size_t{1} << 20;
  // Limits, separately, the accepted inbound links of non-members and the inbound connections that
  // have not completed the handshake. A new non-member beyond the limit is rejected; a new
  // connection beyond it evicts the oldest unfinished one.
  std::size_t non_member_links_max = 64;

  // The time allowed for name resolution, the TCP connect and the TLS handshake of one attempt.
  Duration connect_timeout = std::chrono::seconds(3);
  // The time allowed for the peer handshake, from accepting the connection or sending the Hello.
  Duration handshake_timeout = std::chrono::seconds(5);
  // The time within which TCP detects a peer that has disappeared without sending RST or FIN.
  Duration dead_peer_timeout = std::chrono::seconds(5);
  // The bounds of the delay between connection attempts. The delay doubles after each failure, and
  // random jitter of up to half of it is added.
  Duration redial_min = std::chrono::milliseconds(10);
  Duration redial_max = std::chrono::milliseconds(400);
  // A link that has been up for this long is redialed without delay when it breaks.
  Duration stable_after = std::chrono::seconds(1);
  // A process that has sent nothing for this long loses its link to another process of the same
  // member. A running one sends a probe every second.
  Duration silent_after = std::chrono::seconds(3);
  // How long one peer must keep reporting that another process has this server's place before
  // Callbacks::on_superseded is called.
  Duration superseded_after = std::chrono::seconds(3);
  // The time allowed for sending the queued messages to a peer that has left the configuration.
  Duration drain_timeout = std::chrono::seconds(1);
};

}  // namespace graftd::peers
