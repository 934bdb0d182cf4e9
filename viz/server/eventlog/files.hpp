#pragma once

#include "viz/log_notice.hpp"
#include "viz/raft/check/check_files.hpp"
#include "viz/server/eventlog/event_log.hpp"
#include "viz/server/ingest/ingest.hpp"

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

// Stores vizor's input on disk (the -store flag), and fills an EventLog from stored input or from a
// recording.

namespace graftd::viz::eventlog {

// The directory, file size and retention limits of an EventFiles store.
struct EventFilesOptions {
  std::string directory;  // Created, with mode 0700, if it does not exist.
  // A new file is started once the current one has reached this size.
  std::uint64_t file_bytes_max = std::uint64_t{64} << 20;
  // The limit on the total size of the files. Above it the oldest files are deleted, but never the
  // newest one.
  std::uint64_t bytes_max = std::uint64_t{2} << 30;
  // A file is deleted once all its documents are older than this. The newest file is always kept.
  std::int64_t age_us_max = std::int64_t{24} * 3600 * 1'000'000;
  // Receives a log message when writing starts to fail and when it recovers.
  NoticeLogger logger = [](const LogNotice&) {};
};

// Stores the JSON documents that vizor has accepted in a directory of rotating files, so that
// restore() can rebuild the event log after a restart. Only this input is stored, because all other
// state can be derived from it.
//
// A file holds one document per line, as received and in order of arrival. A marker line
// {"arrived_us":...,"node":...} precedes each group of documents that arrived together. Files are
// named events-<creation time in microseconds>.ndjson.
//
// There is no fsync: a machine crash can lose the last seconds, and a crash of vizor the documents
// since the last flush(). If a write fails, for example on a full disk, the buffered documents are
// dropped, the error is logged, and vizor continues.
//
// Use an instance on one thread at a time; only bytes() and lost_lines() are thread-safe.
class EventFiles {
 public:
  // Creates the directory if necessary, locks it and lists the existing files. Throws
  // std::runtime_error if the directory cannot be used or another vizor process has locked it.
  explicit EventFiles(EventFilesOptions options);
  // Closes the current file and unlocks the directory. Buffered documents are lost unless close()
  // or flush() was called first.
  ~EventFiles();
  EventFiles(const EventFiles&) = delete;
  EventFiles& operator=(const EventFiles&) = delete;

  // Receives one stored document from for_each_line(), with the `node` and `arrived_us` that were
  // passed to append(). The views are valid only during the call.
  using LineCallback =
      std::function<void(std::string_view line, std::string_view node, std::int64_t arrived_us)>;
  // Calls `on_line` for each stored document, oldest first. Only the documents in the newest
  // `bytes_max` bytes of the store are passed.
  void for_each_line(std::uint64_t bytes_max, const LineCallback& on_line) const;

  // Buffers one JSON document for writing, and flushes if the buffer has reached 256 KiB. `node` is
  // the node name that the sender gave for the whole request, or empty. It is stored with the
  // document, as is the arrival time `arrived_us`.
  void append(std::string_view document, std::string_view node, std::int64_t arrived_us);
  // Writes the buffered documents without fsync, rotates the file if it is full, and deletes files
  // that exceed the size or age limit. Call it periodically. A write error does not throw: the
  // documents are dropped and counted in lost_lines().
  void flush(std::int64_t now_us);
  // Flushes and closes the current file. Call it before destruction; the destructor does not flush.
  void close(std::int64_t now_us);

  // Returns the total size of the stored files. Thread-safe.
  std::uint64_t bytes() const { return bytes_; }

  // Returns the number of documents that were dropped because of write errors. Thread-safe.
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
  std::deque<File> files_;  // Oldest first. If fd_ is open, it refers to the last one.
  std::string buffer_;
  std::uint64_t buffered_lines_ = 0;
  std::string node_;              // From the latest marker line.
  std::int64_t arrived_us_ = -1;  // From the latest marker line; -1 forces a new marker.
  bool failing_ = false;          // A write error was logged and no write has succeeded since.
  std::atomic<std::uint64_t> bytes_ = 0;
  std::atomic<std::uint64_t> lost_lines_ = 0;
};

// Rebuilds vizor's state after a restart by feeding the documents stored in `files` through
// `ingest` into `event_log`, with their original arrival times. Afterwards `ingest` recognizes
// these documents as duplicates if they are sent again. Restores only the newest documents, up to
// `bytes_max` bytes in total. Returns the number of documents accepted.
std::uint64_t restore(const EventFiles& files,
                      std::uint64_t bytes_max,
                      ingest::Ingester& ingest,
                      EventLog& event_log);

// Loads `recording` into `event_log` and calls finish_replay() on it. Each event is treated as if
// it had arrived at its own wall-clock time.
void replay_recording(check::Recording& recording, EventLog& event_log);

}  // namespace graftd::viz::eventlog
