#pragma once

#include "viz/gzip.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::viz::logformat {

// Splits the bytes of one file, which may arrive in chunks of any size, into lines. Detects and
// decompresses gzip. Accepts UTF-8, and the UTF-16LE with a byte order mark that PowerShell writes,
// of which only the ASCII characters are preserved. Not thread-safe.
class LineSplitter {
 public:
  // Maximum length of a line in bytes. Longer lines are truncated.
  static constexpr std::size_t line_bytes_max = 1 << 20;

  // Receives one line without its '\n'; a preceding '\r' is not removed. The view is valid only
  // during the call.
  using LineCallback = std::function<void(std::string_view line)>;

  // Creates a splitter that calls `on_line` for each line, from feed() and finish().
  explicit LineSplitter(LineCallback on_line);

  // Processes the next chunk of the file, and calls the callback for each line that the chunk
  // completes. Ignores all input after a gzip error.
  void feed(std::string_view bytes);
  // Delivers the last line if it has no newline, and checks that a gzip stream is complete. Call it
  // once, after the last feed().
  void finish();

  // Returns true if the file is gzip-compressed and is corrupt or truncated. The lines before the
  // error are still delivered. Truncation is detected only by finish().
  bool is_corrupt() const { return corrupt_; }

 private:
  void feed_plain(std::string_view bytes);
  void append(std::string_view bytes);
  void end_line(std::string_view tail);

  LineCallback on_line_;
  bool format_detected_ = false;
  bool is_utf16_ = false;  // True once a UTF-16 byte order mark has been seen.
  bool corrupt_ = false;
  std::string prefix_;  // The first bytes, buffered until gzip can be detected.
  std::string line_;    // The beginning of a line whose newline has not arrived yet.
  std::unique_ptr<Inflater> inflater_;  // Null unless the file is compressed.
};

}  // namespace graftd::viz::logformat
