#include "viz/server/ingest_worker.hpp"

#include "net/thread.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace graftd::viz {
namespace {

constexpr auto flush_every = std::chrono::milliseconds(250);

}  // namespace

IngestWorker::IngestWorker(IngestQueueLimits limits,
                           Post post,
                           Now now,
                           OnEvents on_events,
                           Ingest ingest,
                           std::unique_ptr<EventFiles> files)
    : limits_(limits),
      post_(std::move(post)),
      now_(std::move(now)),
      on_events_(std::move(on_events)),
      ingest_(std::move(ingest)),
      files_(std::move(files)) {
  if (files_) {
    ingest_.on_accepted([this](std::string_view document,
                               std::string_view node,
                               std::int64_t now_us) { files_->append(document, node, now_us); });
  }
  thread_ = start_background_thread("graftd-ingest", [this] { run(); });
}

IngestWorker::~IngestWorker() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    jobs_.clear();
  }
  changed_.notify_one();
  thread_.join();
}

bool IngestWorker::submit(Job job) {
  {
    const std::lock_guard lock(mutex_);
    const bool full = bodies_ >= limits_.bodies_max || bytes_ + job.body.size() > limits_.bytes_max;
    // One that is larger than the limit is read when nothing else is there.
    if (full && bodies_ > 0) {
      return false;
    }
    ++bodies_;
    bytes_ += job.body.size();
    jobs_.push_back(std::move(job));
  }
  changed_.notify_one();
  return true;
}

std::string IngestWorker::last_malformed() const {
  const std::lock_guard lock(mutex_);
  return last_malformed_;
}

std::size_t IngestWorker::bodies() const {
  const std::lock_guard lock(mutex_);
  return bodies_;
}

// By turns a body that was begun and a new one.
std::optional<IngestWorker::Reading> IngestWorker::wait() {
  const bool may_begin = begun_bytes_ < limits_.open_bytes_max;
  std::unique_lock lock(mutex_);
  if (begun_.empty()) {
    changed_.wait_for(lock, flush_every, [this] { return stopping_ || !jobs_.empty(); });
  }
  if (stopping_) {
    return std::nullopt;
  }
  const bool begins = may_begin && !jobs_.empty() && (begun_.empty() || !begun_is_next_);
  begun_is_next_ = begins;
  if (begins) {
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    return open(std::move(job));
  }
  if (begun_.empty()) {
    return std::nullopt;
  }
  Reading reading = std::move(begun_.front());
  begun_.pop_front();
  begun_bytes_ -= reading.body->text.size();
  return reading;
}

IngestWorker::Reading IngestWorker::open(Job job) {
  const std::size_t bytes = job.body.size();
  return {.body = ingest_.open(std::move(job.body), job.encoding, job.node),
          .done = std::move(job.done),
          .queued_bytes = bytes,
          .gives_way = job.gives_way};
}

void IngestWorker::read(Reading reading) {
  while (ingest_.read_on(*reading.body, limits_.part_lines, now_())) {
    hand_over(std::exchange(reading.body->intake.events, {}));
    if (!wait_until_taken()) {
      return;
    }
    if (reading.gives_way) {
      begun_bytes_ += reading.body->text.size();
      begun_.push_back(std::move(reading));
      return;
    }
  }
  finish(std::move(reading));
}

void IngestWorker::finish(Reading reading) {
  {
    const std::lock_guard lock(mutex_);
    --bodies_;
    bytes_ -= reading.queued_bytes;
    last_malformed_ = ingest_.last_malformed();
  }
  post_([done = std::move(reading.done), intake = std::move(reading.body->intake)]() mutable {
    done(std::move(intake));
  });
}

void IngestWorker::hand_over(std::vector<StoredEvent> events) {
  if (events.empty()) {
    return;
  }
  {
    const std::lock_guard lock(mutex_);
    untaken_events_ += events.size();
  }
  post_([this, events = std::move(events)]() mutable {
    const std::size_t count = events.size();
    on_events_(std::move(events));
    {
      const std::lock_guard lock(mutex_);
      untaken_events_ -= count;
    }
    changed_.notify_one();
  });
}

// False at the end.
bool IngestWorker::wait_until_taken() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return stopping_ || untaken_events_ < limits_.untaken_events_max; });
  return !stopping_;
}

void IngestWorker::run() {
  while (true) {
    if (std::optional<Reading> reading = wait()) {
      read(std::move(*reading));
    }
    flush();
    const std::lock_guard lock(mutex_);
    if (stopping_) {
      break;
    }
  }
  if (files_) {
    files_->close(now_());
  }
}

void IngestWorker::flush() {
  if (files_) {
    files_->flush(now_());
  }
  hand_over(ingest_.flush(now_()));
}

}  // namespace graftd::viz
