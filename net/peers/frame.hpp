#pragma once

#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace graftd::peers {

// A peer stream is a sequence of frames:
//
//   u32 length of the payload, u32 CRC-32 of the payload, u32 CRC-32 of these eight bytes, payload
//
// all little-endian. The header has its own checksum so that a damaged length is noticed at once
// and not after waiting for gigabytes that never come.
constexpr std::size_t frame_header_bytes = 12;

// Longest payload of a message; a frame that claims more breaks the stream.
constexpr std::size_t frame_payload_bytes_max = std::size_t{32} << 20;

std::uint32_t compute_crc32(std::string_view bytes);

// Builds a frame in place: the payload is whatever the caller appends to `out` between the two
// calls.
std::size_t begin_frame(std::string& out);
void finish_frame(std::string& out, std::size_t start);

void append_frame(std::string_view payload, std::string& out);

// Takes the bytes of a stream in chunks of any size and gives the payloads back. Memory grows with
// the bytes that came, never with a length that was claimed.
class FrameDecoder {
 public:
  explicit FrameDecoder(std::size_t payload_bytes_max = frame_payload_bytes_max)
      : payload_bytes_max_(payload_bytes_max) {}

  // Where the next bytes of the stream go; never empty. Payloads given before become invalid.
  std::span<char> input_buffer();
  void commit_input(std::size_t bytes);

  // The next whole payload, valid until space() is called. Nothing: more bytes are needed, or the
  // stream is broken.
  std::optional<std::string_view> next();

  // Why the stream is broken, as a sentence; empty while it is sound. A broken stream stays so.
  const std::string& error() const { return error_; }

  // True between frames: a stream that ends elsewhere was cut.
  bool at_boundary() const { return begin_ == end_; }

  void set_payload_bytes_max(std::size_t bytes) { payload_bytes_max_ = bytes; }

 private:
  bool check_header();

  std::size_t payload_bytes_max_;
  std::string buffer_;
  std::size_t begin_ = 0;  // first byte not given out yet
  std::size_t end_ = 0;    // end of what was filled
  bool header_checked_ = false;
  std::string error_;
};

// Everything the peer links are bounded by.
struct Limits {
  // Longest message. A longer one breaks the stream it comes on.
  std::size_t message_bytes_max = frame_payload_bytes_max;
  // Messages waiting for one peer, beyond the write under way. At either limit a further message
  // is dropped and told: Raft tolerates loss, not endless memory.
  std::size_t queue_messages_max = 4096;
  std::size_t queue_bytes_max = std::size_t{64} << 20;
  // Bytes handed to the socket in one write; at least one message.
  std::size_t write_bytes_max = std::size_t{1} << 20;
  // Inbound links of servers outside the configuration, and those that have not greeted yet. At
  // the limit the oldest that has not greeted is closed; if all have, the new one is.
  std::size_t non_member_links_max = 64;

  Duration connect_timeout = std::chrono::seconds(3);
  // From accepted or connected to greeted.
  Duration handshake_timeout = std::chrono::seconds(5);
  // Silent loss (no RST, no FIN) is noticed within this.
  Duration dead_peer_timeout = std::chrono::seconds(5);
  // Between attempts to connect: doubled each time, plus up to half of it by chance.
  Duration redial_min = std::chrono::milliseconds(10);
  Duration redial_max = std::chrono::milliseconds(400);
  // A link that held for this long is redialled at once when it breaks.
  Duration stable_after = std::chrono::seconds(1);
  // A later start of this server has to be heard by the same peer for so long before it counts.
  Duration superseded_after = std::chrono::seconds(3);
  // A peer that left the configuration is sent what is queued for it within this.
  Duration drain_timeout = std::chrono::seconds(1);
};

}  // namespace graftd::peers
