#pragma once

#include "viz/check/check_files.hpp"
#include "viz/eventlog/event_log.hpp"
#include "viz/ingest/ingest.hpp"
#include "viz/log_notice.hpp"

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

namespace graftd::viz::eventlog {

struct EventFilesOptions {
  std::string directory;  // made when it is missing
  std::uint64_t file_bytes_max = std::uint64_t{64} << 20;
  // Beyond either, whole files go, the oldest first; never the one that is written.
  std::uint64_t bytes_max = std::uint64_t{2} << 30;
  std::int64_t age_us_max = std::int64_t{24} * 3600 * 1'000'000;
  // Sentences for the operator.
  NoticeLogger logger = [](const LogNotice&) {};
};

// What came in and was new, kept in files: one document a line, as it came, in the order of
// arrival. A line {"arrived_us":...,"node":...} stands before those that came together. The record
// is a function of these lines; so what is kept is the input, and nothing that was made of it.
//
// Files are named by the time of their first line. Nothing is synced: a crash of the machine may
// cost the last seconds, one of vizor itself the last quarter of a second. A disk that is full or
// broken costs the lines that did not fit, says so, and stops nobody.
class EventFiles {
 public:
  // Throws std::runtime_error when the directory cannot be used, or another vizor uses it.
  explicit EventFiles(EventFilesOptions options);
  ~EventFiles();
  EventFiles(const EventFiles&) = delete;
  EventFiles& operator=(const EventFiles&) = delete;

  using LineCallback =
      std::function<void(std::string_view line, std::string_view node, std::int64_t arrived_us)>;
  // What earlier vizors kept, oldest first: of the newest files as many as `bytes_max` allows.
  void for_each_line(std::uint64_t bytes_max, const LineCallback& on_line) const;

  // One thread may do these three. `node` is the name of documents that bring none.
  void append(std::string_view document, std::string_view node, std::int64_t arrived_us);
  void flush(std::int64_t now_us);
  void close(std::int64_t now_us);

  // Any thread.
  std::uint64_t bytes() const { return bytes_; }

  std::uint64_t lost_lines() const { return lost_lines_; }

 private:
  struct File {
    std::int64_t start_us = 0;
    std::uint64_t bytes = 0;
  };

  std::string file_path(const File& file) const;
  void scan_directory();
  void lock_directory();
  bool open_next_file(std::int64_t now_us);
  void enforce_retention(std::int64_t now_us);
  void on_write_error(const std::string& error);

  EventFilesOptions options_;
  int lock_fd_ = -1;
  int fd_ = -1;
  std::deque<File> files_;  // by age; the last one is written when `descriptor_` is open
  std::string buffer_;
  std::uint64_t buffered_lines_ = 0;
  std::string node_;
  std::int64_t arrived_us_ = -1;
  bool failing_ = false;
  std::atomic<std::uint64_t> bytes_ = 0;
  std::atomic<std::uint64_t> lost_lines_ = 0;
};

// Lets what earlier vizors kept come in again, at its old times: `ingest` knows afterwards what
// came before, and `record` is what theirs was. At most the newest `bytes_max` bytes. Returns the
// number of documents.
std::uint64_t restore(const EventFiles& files,
                      std::uint64_t bytes_max,
                      ingest::Ingester& ingest,
                      EventLog& event_log);

// Fills a record with recorded event lines, as if each had arrived when its clock says.
check::FileStats replay_recording(std::string_view text, EventLog& event_log);

}  // namespace graftd::viz::eventlog
