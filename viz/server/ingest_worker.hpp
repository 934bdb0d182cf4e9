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

namespace graftd::viz {

struct IngestQueueLimits {
  // Bodies that wait or are being read; beyond either the sender is told to come later.
  std::size_t bodies_max = 1024;
  std::size_t bytes_max = std::size_t{128} << 20;
  // Of bodies that are read in turn, each a part at a time. Beyond it one has to end first.
  std::size_t open_bytes_max = std::size_t{128} << 20;
  // Documents and lines that are read in a row; one that has more lets others go in between.
  std::size_t part_lines = 2048;
  // That the owner has not taken yet; beyond it the worker waits.
  std::size_t untaken_events_max = 16384;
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
  using Post = std::function<void(std::function<void()>)>;
  using Now = std::function<std::int64_t()>;
  // On the owner's thread: events of a body that is not done, and late halves of lines.
  using OnEvents = std::function<void(std::vector<StoredEvent>)>;
  using Done = std::function<void(Intake)>;

  // What is accepted goes to `files` too, if there are any.
  IngestWorker(IngestQueueLimits limits,
               Post post,
               Now now,
               OnEvents on_events,
               Ingest ingest = {},
               std::unique_ptr<EventFiles> files = {});
  // Waits for the body that is being read; the others are dropped.
  ~IngestWorker();
  IngestWorker(const IngestWorker&) = delete;
  IngestWorker& operator=(const IngestWorker&) = delete;

  struct Job {
    std::string body;
    std::string encoding;
    std::string node;
    Done done;  // on the owner's thread
    // Others may go in between: its sender keeps no order with them.
    bool gives_way = false;
  };

  // False when the queue is full: then `done` is not called.
  bool submit(Job job);

  std::string last_malformed() const;
  // Bodies that wait or are being read.
  std::size_t bodies() const;

  // Its figures may be read; null when nothing is kept.
  const EventFiles* files() const { return files_.get(); }

 private:
  struct Reading {
    std::unique_ptr<OpenBody> body;
    Done done;
    std::size_t queued_bytes = 0;
    bool gives_way = false;
  };

  void run();
  // Waits for something to read; nothing after a while or at the end.
  std::optional<Reading> wait();
  Reading open(Job job);
  void read(Reading reading);
  void finish(Reading reading);
  void hand_over(std::vector<StoredEvent> events);
  bool wait_until_taken();
  void flush();

  IngestQueueLimits limits_;
  Post post_;
  Now now_;
  OnEvents on_events_;
  Ingest ingest_;
  std::unique_ptr<EventFiles> files_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Job> jobs_;
  std::size_t untaken_events_ = 0;
  std::size_t bodies_ = 0;
  std::size_t bytes_ = 0;
  bool stopping_ = false;
  std::string last_malformed_;

  // Of the worker's thread alone.
  std::deque<Reading> begun_;
  std::size_t begun_bytes_ = 0;
  bool begun_is_next_ = false;

  std::thread thread_;
};

}  // namespace graftd::viz
