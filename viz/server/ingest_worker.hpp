#pragma once

#include "viz/eventlog/files.hpp"
#include "viz/ingest/ingest.hpp"

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace graftd::viz::server {

struct IngestQueueLimits {
  // Bodies that wait or are being read; beyond either the sender is told to come later.
  std::size_t bodies_max = 1024;
  std::size_t bytes_max = std::size_t{128} << 20;
  // Of bodies that are read in turn, each a part at a time. Beyond it one has to end first.
  std::size_t open_bytes_max = std::size_t{128} << 20;
  // Documents and lines that are read in a row; one that has more lets others go in between.
  std::size_t batch_lines = 2048;
  // That the owner has not taken yet; beyond it the worker waits.
  std::size_t pending_events_max = 16384;
};

// Reads bodies on a thread of its own, so that a large one does not hold up pages and other
// senders.
//
// This class does not use Worker (net/worker.hpp), because its loop is a scheduler rather than a
// task queue: it interleaves partly read bodies with new ones under a byte budget, blocks while the
// owner is behind, and flushes on a timer. On top of Worker it would still need its own queues,
// lock and stop flag.
class IngestWorker {
 public:
  // From its thread; `post` brings a call to the thread of the owner, and `now` tells the time
  // there and here.
  using Executor = std::function<void(std::function<void()>)>;
  using TimeSource = std::function<std::int64_t()>;
  // On the owner's thread: events of a body that is not done, and late halves of lines.
  using EventsCallback = std::function<void(std::vector<ingest::StoredEvent>)>;
  using DoneCallback = std::function<void(ingest::IngestResult)>;

  // What is accepted goes to `files` too, if there are any.
  IngestWorker(IngestQueueLimits limits,
               Executor post,
               TimeSource now,
               EventsCallback on_events,
               ingest::Ingester ingest = {},
               std::unique_ptr<eventlog::EventFiles> files = {});
  // Waits for the body that is being read; the others are dropped.
  ~IngestWorker();
  IngestWorker(const IngestWorker&) = delete;
  IngestWorker& operator=(const IngestWorker&) = delete;

  struct Job {
    std::string body;
    std::string encoding;
    std::string node;
    DoneCallback done;  // on the owner's thread
    // Others may go in between: its sender keeps no order with them.
    bool preemptible = false;
  };

  // False when the queue is full: then `done` is not called.
  bool submit(Job job);

  std::string last_malformed() const;
  // Bodies that wait or are being read.
  std::size_t queued_bodies() const;

  // Its figures may be read; null when nothing is kept.
  const eventlog::EventFiles* files() const { return files_.get(); }

 private:
  struct ActiveJob {
    std::unique_ptr<ingest::BodyCursor> body;
    DoneCallback done;
    std::size_t queued_bytes = 0;
    bool preemptible = false;
  };

  void run();
  // Waits for something to read; nothing after a while or at the end.
  std::optional<ActiveJob> wait_for_job();
  ActiveJob start_job(Job job);
  void process_job(ActiveJob active_job);
  void finish_job(ActiveJob active_job);
  void deliver_events(std::vector<ingest::StoredEvent> events);
  bool wait_for_capacity();
  void flush();

  IngestQueueLimits limits_;
  Executor post_;
  TimeSource now_;
  EventsCallback on_events_;
  ingest::Ingester ingest_;
  std::unique_ptr<eventlog::EventFiles> files_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Job> jobs_;
  std::size_t pending_events_ = 0;
  std::size_t queued_bodies_ = 0;
  std::size_t queued_bytes_ = 0;
  bool stopping_ = false;
  std::string last_malformed_;

  // Of the worker's thread alone.
  std::deque<ActiveJob> suspended_;
  std::size_t suspended_bytes_ = 0;
  bool resume_next_ = false;

  std::thread thread_;
};

}  // namespace graftd::viz::server
