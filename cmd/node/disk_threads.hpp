#pragma once

#include "core/kv/snapshot.hpp"
#include "core/replica/effects.hpp"
#include "core/types.hpp"
#include "net/worker.hpp"
#include "store/state/state.hpp"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace graftd::node {

// The thread that writes. One write at a time: the next one is handed over only when `done` of the
// one before has been called, so there is no queue here to bound.
//
// This class does not use Worker (net/worker.hpp), because every commit passes through it and a
// Worker task would cost a heap allocation per write. Unlike Worker, it also checks the free space
// while it is idle, and attempts a write that is still pending at shutdown.
class LogWriterThread {
 public:
  using DoneCallback = std::function<void(Duration elapsed)>;

  // What it does, on its own thread.
  struct Callbacks {
    // Returns when its argument is durable; or false if there was no space for it: it is tried
    // again until there is.
    std::function<bool(const raft::LogWrite&)> try_write;
    // Looks how much space there is: after each write, and now and then. `refused`: the write under
    // way has just found none. May be empty.
    std::function<void(bool out_of_space)> check_space = {};
    // What need not be done before a write is reported: after each. May be empty.
    std::function<void()> run_maintenance = {};
  };

  // `done` is called on the disk thread, too, and has to find its own way back.
  explicit LogWriterThread(Callbacks callbacks);
  // Waits for the write under way, but not for space.
  ~LogWriterThread();
  LogWriterThread(const LogWriterThread&) = delete;
  LogWriterThread& operator=(const LogWriterThread&) = delete;

  void submit(raft::LogWrite write, DoneCallback done);

 private:
  struct Job {
    raft::LogWrite write;
    DoneCallback done;
  };

  void run();
  std::optional<Job> next_job();
  bool write_with_retry(const raft::LogWrite& write);
  void check_space(bool out_of_space) const;

  Callbacks callbacks_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<Job> job_;
  bool stopping_ = false;
  std::thread thread_;
};

// The thread that writes the state, in the background: it may take seconds, and nobody waits for
// it. One that finds no space is tried again until there is. One write at a time, so there is no
// queue here to bound; between them it tidies up. The destructor waits for a write in progress, but
// not for free space.
class SnapshotWriterThread {
 public:
  using DoneCallback = std::function<void(replica::SnapshotWritten written)>;

  // Owns the store from here on. `done` is called on this thread and has to find its own way back.
  SnapshotWriterThread(store::state::StateStore store, DoneCallback done);

  // Starts a write. The previous write must have been reported through `done`.
  void submit(kv::SnapshotWrite write);

 private:
  // Writes and calls `done_`, retrying with backoff while the disk is full. Gives up at shutdown.
  void write_and_report(const kv::SnapshotWrite& write);
  // Runs the store's maintenance in steps until it is complete or other work arrives.
  void run_maintenance();

  store::state::StateStore store_;
  DoneCallback done_;
  net::Worker worker_{{.thread_name = "graftd-state", .max_queued = 1}};
};

// For users without privileges, on the file system that `path` is on. One that does not tell has
// plenty.
std::uint64_t free_disk_bytes(const std::string& path);

// How much space a node has for its data, and whether that has changed. It is told to be enough
// again only when twice the reserve is free, so that a disk at the limit does not change its mind
// with each write.
class DiskSpaceMonitor {
 public:
  // `path` is on the file system to look at.
  DiskSpaceMonitor(std::string path, std::uint64_t reserve_bytes);

  // `refused`: a write has just found no space. Nothing when all is as it was told last, or when it
  // was looked at only a moment ago. Ends the process when the log was deleted: nobody would find
  // what it writes.
  std::optional<replica::DiskSpaceChange> check(bool out_of_space);

 private:
  DiskSpace classify(bool out_of_space, std::uint64_t free_bytes) const;

  std::string path_;
  std::uint64_t reserve_bytes_;
  bool has_log_;
  DiskSpace reported_ = DiskSpace::enough;
  std::chrono::steady_clock::time_point checked_at_;
};

// The same for DiskThread::Work: what has changed is told.
std::function<void(bool out_of_space)> make_space_checker(
    const std::string& path,
    std::uint64_t reserve_bytes,
    std::function<void(const replica::DiskSpaceChange&)> on_change);

}  // namespace graftd::node
