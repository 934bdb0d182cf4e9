#pragma once

#include "cmd/archive/archiver.hpp"
#include "cmd/archive/base_job.hpp"
#include "store/archive/verify.hpp"

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>

namespace graftd::archive {

// The archiver's directory, which outlasts each connection to the source. It decides when data may
// be requested, checks the files, and reports its conditions to the log, the metrics and `status`.
// The methods throw like store::archive::Writer. Not thread-safe.
class Destination {
 public:
  // Opens the directory and checks the files of its latest moment. The arguments must outlive it.
  Destination(const Settings& settings,
              Measurements& measurements,
              const std::atomic<bool>& is_stopping);

  const store::archive::Writer& writer() const { return writer_; }

  // Ends all delays, so that an operator's restart tries again at once.
  void on_clean_stop();

  // Lists the files again. Call it only between watches.
  void reload();

  // Starts and collects the periodic checks without waiting. Returns false if another program has
  // added or removed files, after which reload() is needed.
  bool check_files();

  // ---- Segments ----

  // Returns how long the next watch must still wait.
  Duration watch_delay() const;

  // Throws unless the disk can take a segment, such as the one that has caused a pause.
  void prepare_watch();

  // Call these before the first and after the last request for changes on a connection.
  void on_watch_started();
  void on_watch_ended();

  // Ends the delay, because a watch has led to a segment with changes or has lasted an interval.
  void on_progress();

  // Reports that a segment does not fit. A later prepare_watch() ends the pause.
  void pause(const store::archive::NoRoom& shortage);

  // See the methods of Writer. Each segment also removes the files that have expired.
  void set_source_bytes(std::uint64_t bytes) { writer_.set_source_bytes(bytes); }

  void begin_generation(const store::archive::SegmentHeader& header,
                        Revision revision,
                        WallInstant time);
  void add_segment(const store::archive::Batch& batch, WallInstant time);

  // ---- Bases ----

  // Returns true if a base is needed and its delay is over, and logs a delay that is not.
  // `users_version` is the source's.
  bool is_base_due(std::uint64_t users_version);

  // Returns a file and counts the attempt if there is room for the source's snapshot.
  // Otherwise reports that the base is postponed, and returns null.
  std::unique_ptr<store::PrivateFileWriter> try_start_base();

  // Handles the end of that attempt, with or without a base.
  void on_base_ended(const BaseJob& job);

  // Publishes the base of a finished job.
  void add_base(BaseJob& job, std::uint64_t users_version);

 private:
  using Clock = std::chrono::steady_clock;
  using Condition = store::archive::Condition;

  bool needs_replacement() const;
  bool is_regular_base_due(std::uint64_t users_version, WallInstant now) const;
  void survey();
  void start_check();
  void finish_check();
  void report_removal(store::archive::Removal removal);
  void report_damage(const std::string& message);
  std::string describe(const store::archive::NoRoom& shortage) const;
  bool raise(Condition condition, const std::string& clause);
  bool clear(Condition condition);
  void count_attempt(store::archive::Backoff& backoff);
  void save_state();

  const Settings& settings_;
  Measurements& measurements_;
  const std::atomic<bool>& is_stopping_;
  store::archive::ArchiverState state_;
  store::archive::Writer writer_;
  std::optional<store::archive::ArchiveFile> newest_base_;  // If the last span has one.
  std::uint64_t awaited_bytes_ = 1;      // The size of the segment that did not fit.
  std::uint64_t snapshot_overhead_ = 0;  // By how much a snapshot has exceeded the source's size.
  Clock::time_point next_listing_ = Clock::now();
  Clock::time_point next_check_ = Clock::now();
  Clock::time_point next_contents_check_ = Clock::now();
  std::uint64_t checked_base_ = 0;                 // The number of the base that check_ is about.
  std::future<std::optional<std::string>> check_;  // The result of find_damage().
};

}  // namespace graftd::archive
