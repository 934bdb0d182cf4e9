#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

// Log lines for a descriptor that others read. A line that it does not take at once is dropped and
// counted, and the next one that it takes says how many were: whoever stops reading must not stop a
// node (reliability catalogue, R9).
class LogSink {
 public:
  // Returns the line that reports `count` dropped lines, including its line break.
  using DropNotice = std::function<std::string(std::uint64_t count)>;

  LogSink(int descriptor, DropNotice drop_notice)
      : descriptor_(descriptor), drop_notice_(std::move(drop_notice)) {}

  // With its line break. One that is too long is cut.
  void take(std::string_view line);

 private:
  bool write(std::string_view line) const;

  int descriptor_;
  DropNotice drop_notice_;
  std::uint64_t dropped_ = 0;
};

}  // namespace graftd
