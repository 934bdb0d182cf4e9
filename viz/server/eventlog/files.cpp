#include "viz/server/eventlog/files.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/check/check_files.hpp"
#include "viz/server/ingest/native.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <sys/file.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::viz::eventlog {

namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr std::size_t buffer_bytes_max = 256 << 10;
constexpr std::string_view file_name_prefix = "events-";
constexpr std::string_view file_name_suffix = ".ndjson";
constexpr std::size_t timestamp_digits = 20;

std::string errno_message(int error) { return std::system_category().message(error); }

// Returns the timestamp in the name of an event file, or -1 if `name` is not such a name.
std::int64_t parse_file_start_us(const std::string& name) {
  if (name.size() != file_name_prefix.size() + timestamp_digits + file_name_suffix.size() ||
      !name.starts_with(file_name_prefix) || !name.ends_with(file_name_suffix)) {
    return -1;
  }
  const std::string digits = name.substr(file_name_prefix.size(), timestamp_digits);
  return parse_number<std::int64_t>(digits).value_or(-1);
}

// Returns the number of bytes written, which is less than text.size() after an error.
std::size_t write_all(int fd, std::string_view text) {
  std::size_t written = 0;
  while (written < text.size()) {
    const ssize_t count = ::write(fd, text.data() + written, text.size() - written);
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count <= 0) {
      break;
    }
    written += static_cast<std::size_t>(count);
  }
  return written;
}

void parse_arrival_marker(std::string_view line, std::string& node, std::int64_t& arrived_us) {
  json::monotonic_resource storage;
  const auto value = parse_json(line, &storage);
  if (value && value->is_object()) {
    const json::object& marker = value->get_object();
    arrived_us = static_cast<std::int64_t>(get_uint(marker, "arrived_us").value_or(0));
    node = get_string(marker, "node");
  }
}

}  // namespace

EventFiles::EventFiles(EventFilesOptions options) : options_(std::move(options)) {
  std::error_code error;
  // Events contain keys and values, so a new directory is made private. An existing directory keeps
  // its permissions.
  const bool is_new = !fs::exists(options_.directory, error);
  fs::create_directories(options_.directory, error);
  if (is_new && !error) {
    fs::permissions(options_.directory, fs::perms::owner_all, error);
  }
  if (error) {
    throw std::runtime_error(fmt::format(
        "-store: cannot create the directory {}: {}", options_.directory, error.message()));
  }
  lock_directory();
  scan_directory();
}

EventFiles::~EventFiles() {
  if (fd_ >= 0) {
    ::close(fd_);
  }
  ::close(lock_fd_);
}

void EventFiles::lock_directory() {
  const std::string path = options_.directory + "/lock";
  lock_fd_ = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock_fd_ < 0) {
    throw std::runtime_error(fmt::format(
        "-store: cannot write to the directory {}: {}", options_.directory, errno_message(errno)));
  }
  if (::flock(lock_fd_, LOCK_EX | LOCK_NB) != 0) {
    ::close(lock_fd_);
    throw std::runtime_error(
        fmt::format("-store: another vizor is using {}; stop it, or choose another directory",
                    options_.directory));
  }
}

void EventFiles::scan_directory() {
  std::uint64_t bytes = 0;
  for (const fs::directory_entry& entry : fs::directory_iterator(options_.directory)) {
    const std::int64_t start_us = parse_file_start_us(entry.path().filename().string());
    if (start_us >= 0) {
      files_.push_back({start_us, entry.file_size()});
      bytes += files_.back().bytes;
    }
  }
  std::sort(files_.begin(), files_.end(), [](const File& a, const File& b) {
    return a.start_us < b.start_us;
  });
  bytes_ = bytes;
}

std::string EventFiles::file_path(const File& file) const {
  return fmt::format("{}/{}{:0{}}{}",
                     options_.directory,
                     file_name_prefix,
                     file.start_us,
                     timestamp_digits,
                     file_name_suffix);
}

void EventFiles::for_each_line(std::uint64_t bytes_max, const LineCallback& on_line) const {
  auto first = files_.end();
  std::uint64_t bytes = 0;
  while (first != files_.begin() && bytes < bytes_max) {
    --first;
    bytes += first->bytes;
  }
  // The start of the first file is read even if it is skipped, because it has the arrival markers.
  for (std::uint64_t skip = bytes - std::min(bytes, bytes_max); first != files_.end();
       ++first, skip = 0) {
    std::ifstream file(file_path(*first), std::ios::binary);
    std::string line;
    std::string node;
    std::int64_t arrived_us = first->start_us;
    for (std::uint64_t offset = 0; std::getline(file, line); offset += line.size() + 1) {
      if (check::is_arrival_marker(line)) {
        parse_arrival_marker(line, node, arrived_us);
      } else if (offset >= skip) {
        on_line(line, node, arrived_us);
      }
    }
  }
}

void EventFiles::append(std::string_view document, std::string_view node, std::int64_t arrived_us) {
  if (arrived_us != arrived_us_ || node != node_) {
    arrived_us_ = arrived_us;
    node_ = node;
    buffer_ += check::arrival_marker_prefix;
    append_number(buffer_, arrived_us);
    buffer_ += ",\"node\":";
    append_ascii_json_string(buffer_, node);
    buffer_ += "}\n";
  }
  const std::size_t begin = buffer_.size();
  buffer_ += document;
  // In JSON a raw line break can only be whitespace between tokens, so replacing it is safe.
  std::replace_if(
      buffer_.begin() + static_cast<std::ptrdiff_t>(begin),
      buffer_.end(),
      [](char c) { return c == '\n' || c == '\r'; },
      ' ');
  buffer_ += '\n';
  ++buffered_lines_;
  if (buffer_.size() >= buffer_bytes_max) {
    flush(arrived_us);
  }
}

void EventFiles::flush(std::int64_t now_us) {
  if (!buffer_.empty() && (fd_ >= 0 || open_next_file(now_us))) {
    File& file = files_.back();
    const std::size_t written = write_all(fd_, buffer_);
    if (written == buffer_.size()) {
      file.bytes += written;
      bytes_ += written;
      if (failing_) {
        failing_ = false;
        options_.logger(LogNotice::info(
            "storing events again",
            {{"directory", options_.directory}, {"lost_lines", lost_lines_.load()}}));
      }
    } else {
      const int error = errno;
      // Remove the partial write; an incomplete line would later be read as a malformed document.
      if (::ftruncate(fd_, static_cast<off_t>(file.bytes)) != 0) {
        ::close(std::exchange(fd_, -1));
      }
      on_write_error(errno_message(error));
    }
  }
  // Force a new marker: the previous one may have been lost, or the file may be rotated.
  arrived_us_ = -1;
  buffer_.clear();
  buffered_lines_ = 0;
  if (fd_ >= 0 && files_.back().bytes >= options_.file_bytes_max) {
    ::close(std::exchange(fd_, -1));
  }
  enforce_retention(now_us);
}

void EventFiles::close(std::int64_t now_us) {
  flush(now_us);
  if (fd_ >= 0) {
    ::close(std::exchange(fd_, -1));
  }
}

bool EventFiles::open_next_file(std::int64_t now_us) {
  const std::int64_t earliest_us = files_.empty() ? 0 : files_.back().start_us + 1;
  const File file{.start_us = std::max(now_us, earliest_us), .bytes = 0};
  fd_ = ::open(file_path(file).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
  if (fd_ < 0) {
    on_write_error(errno_message(errno));
    return false;
  }
  files_.push_back(file);
  return true;
}

void EventFiles::on_write_error(const std::string& error) {
  lost_lines_ += buffered_lines_;
  if (!failing_) {
    failing_ = true;
    options_.logger(LogNotice::error("cannot store events; continuing in memory",
                                     {{"directory", options_.directory}, {"error", error}}));
  }
}

// A file ends where its successor starts, so the successor's start time determines its age.
void EventFiles::enforce_retention(std::int64_t now_us) {
  while (files_.size() > 1 &&
         (bytes_ > options_.bytes_max || files_[1].start_us < now_us - options_.age_us_max)) {
    std::error_code error;
    fs::remove(file_path(files_.front()), error);
    if (error) {
      return;
    }
    bytes_ -= files_.front().bytes;
    files_.pop_front();
  }
}

std::uint64_t restore(const EventFiles& files,
                      std::uint64_t bytes_max,
                      ingest::Ingester& ingest,
                      EventLog& event_log) {
  std::uint64_t documents = 0;
  std::int64_t now_us = 0;
  files.for_each_line(bytes_max,
                      [&](std::string_view line, std::string_view node, std::int64_t arrived_us) {
                        if (arrived_us > now_us) {
                          event_log.add(ingest.flush(arrived_us), arrived_us);
                          event_log.flush_ordered(arrived_us);
                          now_us = arrived_us;
                        }
                        ingest::IngestResult result = ingest.ingest_body(line, "", node, now_us);
                        documents += result.accepted;
                        event_log.add(std::move(result.events), now_us);
                      });
  return documents;
}

void replay_recording(check::Recording& recording, EventLog& event_log) {
  recording.for_each_line([&](std::string_view line) {
    if (auto event = ingest::parse_event_line(line)) {
      event_log.replay(std::move(*event));
    }
  });
  event_log.finish_replay();
}

}  // namespace graftd::viz::eventlog
