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

// One line read from a followed file.
struct TailLine {
  std::string text;          // Without the newline.
  std::uint64_t offset = 0;  // Byte offset of the start of the line in the file.
  bool truncated = false;    // The line exceeded TailLineSplitter::line_bytes_max.
  bool operator==(const TailLine&) const = default;
};

// Splits the bytes read from a file into lines and tracks their file offsets. An incomplete line is
// buffered until its newline arrives. Empty lines are skipped.
class TailLineSplitter {
 public:
  // The maximum length of a line. A longer line is truncated, and the rest of it is discarded. The
  // limit leaves room for JSON quoting within the size limit of an ingested document.
  static constexpr std::size_t line_bytes_max = 512 << 10;

  // Discards any incomplete line and sets the file offset of the next byte to `offset`. If
  // `mid_line` is true, that byte may be in the middle of a line, so the input is skipped through
  // the next newline.
  void reset(std::uint64_t offset, bool mid_line = false);
  // Consumes the next bytes of the file and appends the lines that they complete to `out`.
  void feed(std::string_view bytes, std::vector<TailLine>& out);
  // Appends the buffered incomplete line, if there is one, to `out`. Call it at the end of the
  // input, where the last line may lack a newline.
  void finish(std::vector<TailLine>& out);

 private:
  void append_to_line(std::string_view bytes);

  TailLine line_;
  std::uint64_t offset_ = 0;  // File offset of the next byte.
  bool skipping_ = false;     // Discarding input through the next newline.
};

// Follows a growing file, a named pipe or standard input, like `tail -F`. It switches to the new
// file after a rotation and restarts from the beginning after a truncation. The caller polls with
// read(), which never blocks. Data can be missed if it is written just before a truncation, or to a
// file that appears and disappears between two polls. Not thread-safe.
class TailFile {
 public:
  // After a rotation, the old file is read until it has received no data for this long, because the
  // writer keeps using it until it reopens its log.
  static constexpr std::int64_t rotation_grace_us = 1'000'000;
  // The number of bytes at the start of the file that are remembered in order to detect a file that
  // was truncated and has already grown back past the read offset.
  static constexpr std::size_t fingerprint_bytes_max = 256;

  // A callback that receives messages for the operator, for example that the file is missing or was
  // truncated.
  using Logger = NoticeLogger;

  // Opens `path`; "-" means standard input. If the file is larger than `backlog_bytes_max`, only
  // that many bytes at its end are read. If it does not exist, read() keeps trying to open it.
  // Throws std::runtime_error, with the reason, if it cannot be opened for another reason.
  TailFile(std::string path, std::uint64_t backlog_bytes_max, Logger logger);
  // Closes the file.
  ~TailFile();
  TailFile(const TailFile&) = delete;
  TailFile& operator=(const TailFile&) = delete;

  // Reads up to 64 KiB without blocking and appends the completed lines to `out`. Returns true if
  // the caller should call again because more data may be available, and false if there is none at
  // the moment. Errors are logged, and the next call retries.
  bool read(std::int64_t now_us, std::vector<TailLine>& out);

  const std::string& path() const { return path_; }

  // Returns the number of times that reading has restarted at offset 0 because the file was rotated
  // or truncated.
  std::uint64_t generation() const { return generation_; }

  // Returns true if the input is standard input and has reached its end. Files and named pipes
  // never finish.
  bool is_finished() const { return finished_; }

 private:
  // Opens the file. Returns an error message, or "" if the file was opened or does not exist.
  std::string open();
  // Positions a newly opened file. Only the first file opened is subject to backlog_bytes_max_.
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
  std::string fingerprint_;  // The file's first bytes; empty if reading began in the middle.
  std::uint64_t generation_ = 0;
  // When the file was first found to be both rotated and without new data.
  std::optional<std::int64_t> rotated_us_;
  std::string last_logged_error_;
  bool opened_before_ = false;
  bool logged_long_line_ = false;
  bool finished_ = false;
  TailLineSplitter splitter_;
  std::string buffer_;
};

}  // namespace graftd::viz::sources
