#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::logging {

// Log lines for a descriptor that others read. A line that it does not take at once is dropped and
// counted, and the next one that it takes says how many were: whoever stops reading must not stop a
// node (reliability catalogue, R9).
class NonBlockingSink {
 public:
  // Returns the line that reports `count` dropped lines, including its line break.
  using DropNoticeFormatter = std::function<std::string(std::uint64_t count)>;

  NonBlockingSink(int descriptor, DropNoticeFormatter format_drop_notice)
      : descriptor_(descriptor), format_drop_notice_(std::move(format_drop_notice)) {}

  // With its line break. One that is too long is cut.
  void write_line(std::string_view line);

 private:
  bool try_write(std::string_view line) const;

  int descriptor_;
  DropNoticeFormatter format_drop_notice_;
  std::uint64_t dropped_ = 0;
};

}  // namespace graftd::logging
