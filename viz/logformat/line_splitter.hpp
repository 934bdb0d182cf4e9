#pragma once

#include "viz/gzip.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::viz::logformat {

// Makes lines of the bytes of a file, in pieces of any size: packed with gzip, in UTF-8 or in the
// UTF-16 of PowerShell.
class LineSplitter {
 public:
  // What a longer line has more is left out.
  static constexpr std::size_t line_bytes_max = 1 << 20;

  using LineCallback = std::function<void(std::string_view line)>;

  explicit LineSplitter(LineCallback on_line);

  void feed(std::string_view bytes);
  // The last line may have no end.
  void finish();

  // It is packed, and cannot be unpacked from somewhere on.
  bool is_corrupt() const { return corrupt_; }

 private:
  void feed_plain(std::string_view bytes);
  void append(std::string_view bytes);
  void end_line(std::string_view tail);

  LineCallback on_line_;
  bool format_detected_ = false;
  bool is_utf16_ = false;  // UTF-16: every other byte is none
  bool corrupt_ = false;
  std::string prefix_;  // until it is known what it is
  std::string line_;
  std::unique_ptr<Inflater> inflater_;  // Null unless the file is compressed.
};

}  // namespace graftd::viz::logformat
