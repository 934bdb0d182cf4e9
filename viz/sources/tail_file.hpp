#pragma once

#include "viz/log_notice.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace graftd::viz::sources {

// One line of a file that is followed.
struct TailLine {
  std::string text;
  std::uint64_t offset = 0;  // where it begins in the file
  bool truncated = false;    // it was longer
  bool operator==(const TailLine&) const = default;
};

// Cuts what is read from a file into lines. A line whose end has not been written yet waits for it.
class TailLineSplitter {
 public:
  // A longer line is cut, and the rest of it dropped. In quotes it still fits into a document.
  static constexpr std::size_t line_bytes_max = 512 << 10;

  // The next byte is the one at `offset`. With `within` it may stand in the middle of a line, which
  // is left out.
  void reset(std::uint64_t offset, bool mid_line = false);
  // Adds the lines that are whole to `out`.
  void feed(std::string_view bytes, std::vector<TailLine>& out);
  // Nothing more comes: the last line may have no end.
  void finish(std::vector<TailLine>& out);

 private:
  void append_to_line(std::string_view bytes);

  TailLine line_;
  std::uint64_t offset_ = 0;  // of the next byte
  bool skipping_ = false;
};

// Reads a file that grows, or the standard input, from the beginning and on and on: over its
// renaming or removal when a new one takes its place, and from the beginning again when it is
// emptied. What is written in the moment before it is emptied cannot be known of, and neither can a
// file that comes and goes between two looks. It only looks when it is asked to, and never waits.
class TailFile {
 public:
  // A file that was renamed is still written to until its program opens the new one: it is left
  // when nothing came for so long.
  static constexpr std::int64_t rotation_grace_us = 1'000'000;
  // By so much of its beginning it is recognised when it was emptied and has grown again.
  static constexpr std::size_t fingerprint_bytes_max = 256;

  // Takes a sentence for the operator.
  using Logger = NoticeLogger;

  // "-" is the standard input. Of a file that is longer than `past_bytes_max` so much of its end is
  // read. Throws std::runtime_error that says why the file cannot be read; one that is not there is
  // waited for.
  TailFile(std::string path, std::uint64_t backlog_bytes_max, Logger logger);
  ~TailFile();
  TailFile(const TailFile&) = delete;
  TailFile& operator=(const TailFile&) = delete;

  // Reads a piece and adds the lines that are whole now. False: there is nothing more at present.
  bool read(std::int64_t now_us, std::vector<TailLine>& out);

  const std::string& path() const { return path_; }

  // How often it began anew.
  std::uint64_t generation() const { return generation_; }

  // Nothing can come any more.
  bool is_finished() const { return finished_; }

 private:
  // Empty: it is open, or is not there. Else why it cannot be.
  std::string open();
  void seek_to_start();
  void close();
  void log_error_once(const std::string& error);
  ssize_t read_chunk();
  void on_eof(std::int64_t now_us, std::vector<TailLine>& out);
  void restart_after_truncation(std::vector<TailLine>& out);
  bool is_truncated() const;
  bool is_rotated() const;
  void log_long_line_once(const std::vector<TailLine>& lines, std::size_t from);

  std::string path_;
  std::uint64_t backlog_bytes_max_;
  Logger logger_;
  int fd_ = -1;
  bool is_regular_ = false;
  dev_t device_ = 0;
  ino_t inode_ = 0;
  std::uint64_t offset_ = 0;
  std::string fingerprint_;  // its first bytes; empty where it is read from the middle on
  std::uint64_t generation_ = 0;
  std::optional<std::int64_t> rotated_us_;
  std::string last_logged_error_;  // the last trouble that was told
  bool opened_before_ = false;
  bool logged_long_line_ = false;
  bool finished_ = false;
  TailLineSplitter splitter_;
  std::string buffer_;
};

}  // namespace graftd::viz::sources
