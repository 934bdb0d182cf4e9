#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace graftd::viz::sources {

// A Lumberjack window frame ('W'), with which a Beats agent announces how many documents it will
// send before it waits for an acknowledgment.
struct BeatsWindow {
  std::uint32_t count = 0;
  bool operator==(const BeatsWindow&) const = default;
};

// A Lumberjack JSON frame ('J'), which carries one log event from a Beats agent.
struct BeatsDocument {
  std::uint32_t sequence = 0;  // The agent's number for the document within its window.
  std::string json;
  bool operator==(const BeatsDocument&) const = default;
};

// One decoded frame of the Lumberjack protocol. Compressed frames do not appear, because
// BeatsReader returns the frames inside them.
using BeatsFrame = std::variant<BeatsWindow, BeatsDocument>;

// An incremental parser for version 2 of the Lumberjack protocol, which Beats agents (Filebeat,
// log-pilot) use to send logs to Logstash. Pass received bytes to feed(), then call next() until it
// returns nullopt. Does no I/O.
//
// A frame starts with '2' and a type letter. Integers are 32 bits, big-endian.
//   'W' count                   window
//   'J' sequence length JSON    document
//   'C' length data             zlib-compressed sequence of complete frames
class BeatsReader {
 public:
  // The largest number of documents that a window frame may announce. More is a protocol error.
  static constexpr std::uint32_t window_max = 16384;
  // The largest payload of a document frame or a compressed frame. More is a protocol error.
  static constexpr std::size_t frame_bytes_max = 10 << 20;
  // The largest size to which one compressed frame may expand. More is a protocol error.
  static constexpr std::size_t inflated_bytes_max = 64 << 20;

  // Appends bytes received from the agent to the input buffer. They may end in the middle of a
  // frame.
  void feed(std::string_view bytes) { buffer_ += bytes; }

  // Returns the next frame. Returns nullopt if more bytes are needed or the stream is invalid; in
  // the second case error() is not empty and no further frames can be read.
  std::optional<BeatsFrame> next();

  // Returns a description of the protocol error that stopped the parser, or an empty string if
  // there is none.
  const std::string& error() const { return error_; }

 private:
  // `retry` means that a compressed frame was inflated and parsing continues with its contents.
  enum class Status : std::uint8_t { frame, need_more_data, retry };

  Status parse_frame(std::string_view& input, bool in_compressed, BeatsFrame& frame);
  Status parse_document(std::string_view& input, BeatsFrame& frame);
  Status parse_compressed(std::string_view& input, bool in_compressed);
  Status fail(std::string error);

  std::string buffer_;
  std::size_t buffer_offset_ = 0;
  std::string inflated_;  // The contents of the current compressed frame.
  std::size_t inflated_offset_ = 0;
  std::string error_;
};

}  // namespace graftd::viz::sources
