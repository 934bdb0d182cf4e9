#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::logging {

// Writes log lines to a file descriptor without waiting for its reader, so that a full pipe does
// not stall a node. A line that cannot be written at once is dropped, and a notice with the number
// of dropped lines precedes the next line that is written. Not thread-safe.
class NonBlockingSink {
 public:
  // Returns the line that reports `count` dropped lines, including its line break.
  using DropNoticeFormatter = std::function<std::string(std::uint64_t count)>;

  // Creates a sink that writes to `descriptor`, which it does not own and which may be in blocking
  // mode. `format_drop_notice` builds the line that reports how many lines were dropped.
  NonBlockingSink(int descriptor, DropNoticeFormatter format_drop_notice)
      : descriptor_(descriptor), format_drop_notice_(std::move(format_drop_notice)) {}

  // Writes `line`, or drops it if the descriptor is not writable. Truncates a line longer than
  // PIPE_BUF bytes. Requires: `line` ends with a newline.
  void write_line(std::string_view line);

 private:
  bool try_write(std::string_view line) const;

  int descriptor_;
  DropNoticeFormatter format_drop_notice_;
  std::uint64_t dropped_ = 0;
};

}  // namespace graftd::logging
