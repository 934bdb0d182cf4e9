#pragma once

#include "cmd/node/options/options.hpp"
#include "cmd/node/storage/disk_threads.hpp"
#include "core/base/random.hpp"
#include "store/log/log.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace graftd::node {

// The Raft log on its disk: owns the store and the thread that uses it, and writes only while there
// is space and the member's files are in their places. Use it only on the loop's thread.
class LogDisk {
 public:
  // These run on the writer thread, so they must post to the event loop themselves.
  struct Callbacks {
    // `is_displaced` means that a file was deleted or moved, which counts as a full disk.
    std::function<void(const replica::DiskSpaceChange& change, bool is_displaced)> on_space_change;
    // Runs instead of the `done` of a write that has found the log damaged.
    std::function<void(const std::string& description)> on_damage;
  };

  // `snapshot_writer` shares the disk, and must outlive this object.
  LogDisk(store::log::LogStore store,
          const Options& options,
          SnapshotWriterThread& snapshot_writer,
          Callbacks callbacks);

  // See LogWriterThread::submit().
  void write(raft::LogWrite write, LogWriterThread::DoneCallback done) {
    writer_.submit(std::move(write), std::move(done));
  }

  // Verifies about the next `bytes` of the log, and passes the result to `done` on the writer
  // thread. Requires: the previous step has started.
  void scrub(std::uint64_t bytes,
             std::function<void(const store::log::LogStore::ScrubResult&)> done);

  // See DiskSpaceMonitor.
  void reserve_for_deletes(std::uint64_t bytes) { space_.reserve_for_deletes(bytes); }

  std::optional<std::uint64_t> free_bytes() const { return space_.free_bytes(); }

 private:
  LogWriterThread::Callbacks writer_callbacks();
  void run_maintenance();
  bool check_files();
  void check_space(bool out_of_space);

  store::log::LogStore store_;  // Belongs to the writer thread, like is_short_.
  SnapshotWriterThread& snapshot_writer_;
  const Callbacks callbacks_;
  DiskSpaceMonitor space_;
  bool is_short_ = false;
  Random random_;
  LogWriterThread writer_;
};

}  // namespace graftd::node
