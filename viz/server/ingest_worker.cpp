#include "viz/server/ingest_worker.hpp"

#include "net/loop/thread.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace graftd::viz::server {
namespace {

constexpr auto flush_interval = std::chrono::milliseconds(250);

}  // namespace

IngestWorker::IngestWorker(IngestQueueLimits limits,
                           Executor post,
                           TimeSource now,
                           EventsCallback on_events,
                           ingest::Ingester ingest,
                           std::unique_ptr<eventlog::EventFiles> files)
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
  thread_ = net::start_background_thread("graftd-ingest", [this] { run(); });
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
    const bool full =
        queued_bodies_ >= limits_.bodies_max || queued_bytes_ + job.body.size() > limits_.bytes_max;
    // A body that exceeds the limit by itself is accepted if the queue is empty.
    if (full && queued_bodies_ > 0) {
      return false;
    }
    ++queued_bodies_;
    queued_bytes_ += job.body.size();
    jobs_.push_back(std::move(job));
  }
  changed_.notify_one();
  return true;
}

std::string IngestWorker::last_malformed() const {
  const std::lock_guard lock(mutex_);
  return last_malformed_;
}

std::size_t IngestWorker::queued_bodies() const {
  const std::lock_guard lock(mutex_);
  return queued_bodies_;
}

// Alternates between suspended jobs and new ones, so that neither kind starves.
std::optional<IngestWorker::ActiveJob> IngestWorker::wait_for_job() {
  const bool can_start = suspended_bytes_ < limits_.open_bytes_max;
  std::unique_lock lock(mutex_);
  if (suspended_.empty()) {
    changed_.wait_for(lock, flush_interval, [this] { return stopping_ || !jobs_.empty(); });
  }
  if (stopping_) {
    return std::nullopt;
  }
  const bool start_new = can_start && !jobs_.empty() && (suspended_.empty() || !resume_next_);
  resume_next_ = start_new;
  if (start_new) {
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    return start_job(std::move(job));
  }
  if (suspended_.empty()) {
    return std::nullopt;
  }
  ActiveJob active_job = std::move(suspended_.front());
  suspended_.pop_front();
  suspended_bytes_ -= active_job.body->text.size();
  return active_job;
}

IngestWorker::ActiveJob IngestWorker::start_job(Job job) {
  const std::size_t bytes = job.body.size();
  return {.body = ingest_.open(std::move(job.body), job.encoding, job.node),
          .done = std::move(job.done),
          .queued_bytes = bytes,
          .preemptible = job.preemptible};
}

void IngestWorker::process_job(ActiveJob active_job) {
  while (ingest_.ingest_batch(*active_job.body, limits_.batch_lines, now_())) {
    deliver_events(std::exchange(active_job.body->result.events, {}));
    if (!wait_for_capacity()) {
      return;
    }
    if (active_job.preemptible) {
      suspended_bytes_ += active_job.body->text.size();
      suspended_.push_back(std::move(active_job));
      return;
    }
  }
  finish_job(std::move(active_job));
}

void IngestWorker::finish_job(ActiveJob active_job) {
  {
    const std::lock_guard lock(mutex_);
    --queued_bodies_;
    queued_bytes_ -= active_job.queued_bytes;
    last_malformed_ = ingest_.last_malformed();
  }
  post_([done = std::move(active_job.done), result = std::move(active_job.body->result)]() mutable {
    done(std::move(result));
  });
}

void IngestWorker::deliver_events(std::vector<ingest::StoredEvent> events) {
  if (events.empty()) {
    return;
  }
  {
    const std::lock_guard lock(mutex_);
    pending_events_ += events.size();
  }
  post_([this, events = std::move(events)]() mutable {
    const std::size_t count = events.size();
    on_events_(std::move(events));
    {
      const std::lock_guard lock(mutex_);
      pending_events_ -= count;
    }
    changed_.notify_one();
  });
}

// Blocks while the owner has too many unprocessed events. Returns false if the worker is stopping.
bool IngestWorker::wait_for_capacity() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return stopping_ || pending_events_ < limits_.pending_events_max; });
  return !stopping_;
}

void IngestWorker::run() {
  while (true) {
    if (std::optional<ActiveJob> active_job = wait_for_job()) {
      process_job(std::move(*active_job));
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
  deliver_events(ingest_.flush(now_()));
}

}  // namespace graftd::viz::server
