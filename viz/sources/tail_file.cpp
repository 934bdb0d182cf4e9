#include "viz/sources/tail_file.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <stdexcept>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::viz::sources {

namespace {

constexpr std::size_t read_chunk_bytes = 64 << 10;

bool is_standard_input(const std::string& path) { return path == "-"; }

std::string file_display_name(const std::string& path) {
  return is_standard_input(path) ? "standard input" : path;
}

// Uses poll() instead of setting O_NONBLOCK, because other processes may share the open file.
bool is_readable(int fd) {
  pollfd poll_fd{.fd = fd, .events = POLLIN, .revents = 0};
  return ::poll(&poll_fd, 1, 0) > 0;
}

}  // namespace

TailFile::TailFile(std::string path, std::uint64_t backlog_bytes_max, Logger logger)
    : path_(std::move(path)),
      backlog_bytes_max_(backlog_bytes_max),
      logger_(std::move(logger)),
      buffer_(read_chunk_bytes, '\0') {
  const std::string error = open();
  if (!error.empty()) {
    throw std::runtime_error(fmt::format("cannot read {}: {}", file_display_name(path_), error));
  }
}

TailFile::~TailFile() { close(); }

std::string TailFile::open() {
  if (is_standard_input(path_)) {
    fd_ = ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
  } else {
    fd_ = ::open(path_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
  }
  if (fd_ < 0) {
    if (errno != ENOENT) {
      return std::generic_category().message(errno);
    }
    if (!opened_before_ && last_logged_error_.empty()) {
      last_logged_error_ = "missing";
      logger_(LogNotice::info("waiting for file to appear", {{"file", path_}}));
    }
    return {};
  }

  struct stat file_stat{};

  if (::fstat(fd_, &file_stat) != 0) {
    std::string error = std::generic_category().message(errno);
    close();
    return error;
  }
  if (S_ISDIR(file_stat.st_mode)) {
    close();
    return "it is a directory; specify the program's log file";
  }
  is_regular_ = S_ISREG(file_stat.st_mode);
  device_ = file_stat.st_dev;
  inode_ = file_stat.st_ino;
  seek_to_start();
  return {};
}

void TailFile::seek_to_start() {
  struct stat file_stat{};

  const bool from_start = opened_before_ || !is_regular_ || ::fstat(fd_, &file_stat) != 0 ||
                          std::cmp_less_equal(file_stat.st_size, backlog_bytes_max_);
  offset_ = from_start ? 0 : static_cast<std::uint64_t>(file_stat.st_size) - backlog_bytes_max_;
  if (!from_start && ::lseek(fd_, static_cast<off_t>(offset_), SEEK_SET) >= 0) {
    logger_(LogNotice::warning(
        "file is larger than the event log; skipping its beginning",
        {{"file", file_display_name(path_)}, {"offset", static_cast<std::uint64_t>(offset_)}}));
  }
  splitter_.reset(offset_, offset_ > 0);
  fingerprint_.clear();
  if (!std::exchange(last_logged_error_, {}).empty()) {
    logger_(LogNotice::info("file appeared", {{"file", file_display_name(path_)}}));
  }
  opened_before_ = true;
}

void TailFile::close() {
  if (fd_ >= 0) {
    ::close(std::exchange(fd_, -1));
  }
}

bool TailFile::read(std::int64_t now_us, std::vector<TailLine>& out) {
  if (finished_) {
    return false;
  }
  if (fd_ < 0) {
    const std::string error = open();
    if (!error.empty()) {
      log_error_once(error);
    }
    if (fd_ < 0) {
      return false;
    }
  }
  if (is_truncated()) {
    restart_after_truncation(out);
    return true;
  }
  const std::size_t first_new_line = out.size();
  const ssize_t count = read_chunk();
  if (count > 0) {
    const std::string_view chunk(buffer_.data(), static_cast<std::size_t>(count));
    if (fingerprint_.size() == offset_) {
      fingerprint_ += chunk.substr(0, fingerprint_bytes_max - fingerprint_.size());
    }
    offset_ += chunk.size();
    rotated_us_.reset();
    splitter_.feed(chunk, out);
  } else if (count == 0) {
    on_eof(now_us, out);
  } else if (errno != EAGAIN && errno != EINTR) {
    log_error_once(std::generic_category().message(errno));
    on_eof(now_us, out);
  }
  log_long_line_once(out, first_new_line);
  return count > 0;
}

// Logs `error` unless it is the same as the previous one.
void TailFile::log_error_once(const std::string& error) {
  if (std::exchange(last_logged_error_, error) != error) {
    logger_(LogNotice::warning("cannot read file; retrying",
                               {{"file", file_display_name(path_)}, {"error", error}}));
  }
}

ssize_t TailFile::read_chunk() {
  if (!is_regular_ && !is_readable(fd_)) {
    errno = EAGAIN;
    return -1;
  }
  return ::read(fd_, buffer_.data(), buffer_.size());
}

// Handles the end of the available data: finishes standard input, or closes a rotated file once its
// grace period has passed.
void TailFile::on_eof(std::int64_t now_us, std::vector<TailLine>& out) {
  if (is_standard_input(path_)) {
    splitter_.finish(out);
    finished_ = true;
    logger_(LogNotice::info("standard input was closed; received events remain available"));
  } else if (!is_regular_) {
    splitter_.finish(out);  // A named pipe stays open for the next writer.
  } else if (!is_rotated()) {
    rotated_us_.reset();
  } else if (!rotated_us_) {
    rotated_us_ = now_us;
  } else if (now_us - *rotated_us_ >= rotation_grace_us) {
    splitter_.finish(out);
    rotated_us_.reset();
    ++generation_;
    close();
  }
}

void TailFile::restart_after_truncation(std::vector<TailLine>& out) {
  splitter_.finish(out);
  splitter_.reset(0);
  ::lseek(fd_, 0, SEEK_SET);
  offset_ = 0;
  fingerprint_.clear();
  ++generation_;
  logger_(LogNotice::info("file was truncated; reading from the beginning",
                          {{"file", file_display_name(path_)}}));
}

// A truncated file may already have grown past the read offset again, so its first bytes are
// compared as well as its size.
bool TailFile::is_truncated() const {
  struct stat file_stat{};

  if (!is_regular_ || ::fstat(fd_, &file_stat) != 0) {
    return false;
  }
  std::array<char, fingerprint_bytes_max> current{};
  const ssize_t count = ::pread(fd_, current.data(), fingerprint_.size(), 0);
  return std::cmp_less(file_stat.st_size, offset_) ||
         (std::cmp_equal(count, fingerprint_.size()) &&
          std::memcmp(current.data(), fingerprint_.data(), fingerprint_.size()) != 0);
}

bool TailFile::is_rotated() const {
  struct stat file_stat{};

  return ::stat(path_.c_str(), &file_stat) == 0 &&
         (file_stat.st_dev != device_ || file_stat.st_ino != inode_);
}

void TailFile::log_long_line_once(const std::vector<TailLine>& lines, std::size_t from) {
  for (std::size_t i = from; i < lines.size() && !logged_long_line_; ++i) {
    if (lines[i].truncated) {
      logged_long_line_ = true;
      logger_(
          LogNotice::warning("truncating long lines",
                             {{"file", file_display_name(path_)},
                              {"offset", static_cast<std::uint64_t>(lines[i].offset)},
                              {"limit_bytes", std::uint64_t{TailLineSplitter::line_bytes_max}}}));
    }
  }
}

void TailLineSplitter::reset(std::uint64_t offset, bool mid_line) {
  line_ = {.text = {}, .offset = offset};
  offset_ = offset;
  skipping_ = mid_line;
}

void TailLineSplitter::feed(std::string_view bytes, std::vector<TailLine>& out) {
  while (!bytes.empty()) {
    const std::size_t end = std::min(bytes.find('\n'), bytes.size());
    append_to_line(bytes.substr(0, end));
    offset_ += end;
    bytes.remove_prefix(end);
    if (bytes.empty()) {
      return;
    }
    ++offset_;
    bytes.remove_prefix(1);
    finish(out);
    skipping_ = false;
  }
}

void TailLineSplitter::finish(std::vector<TailLine>& out) {
  TailLine line = std::exchange(line_, {.text = {}, .offset = offset_});
  if (!line.text.empty()) {
    out.push_back(std::move(line));
  }
}

void TailLineSplitter::append_to_line(std::string_view bytes) {
  if (skipping_) {
    return;
  }
  const std::size_t capacity = line_bytes_max - line_.text.size();
  line_.text += bytes.substr(0, capacity);
  line_.truncated = line_.truncated || bytes.size() > capacity;
}

}  // namespace graftd::viz::sources
