#pragma once

#include "net/auth/fair_queue.hpp"
#include "net/loop/worker.hpp"

#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>

namespace graftd::auth {

// Runs slow password hashes on background threads, which clients share as FairQueue
// describes. Thread-safe.
class HashQueue {
 public:
  // Maximum number of waiting jobs. Beyond it, a job of the largest consumer is dropped.
  static constexpr std::size_t jobs_max = 1024;

  struct Job {
    // Optional. Returns false if the client has canceled its call or closed its connection. The job
    // is then dropped at its turn, if other jobs are waiting. Called on a background thread.
    std::function<bool()> is_awaited{};
    std::function<void()> run;  // Called on a background thread.
    // Called instead of `run` if the job is dropped, on any thread.
    std::function<void()> on_dropped;
  };

  // Uses up to `threads` threads. Requires: threads > 0.
  explicit HashQueue(std::size_t threads = 1);

  // Queues `job`. After stop(), neither of its functions may be called.
  void submit(const Requester& requester, Job job);

  // Waits for the running jobs and never runs the queued ones.
  void stop();

 private:
  void run_next();

  std::mutex mutex_;
  FairQueue<Job> jobs_{jobs_max};
  std::size_t next_worker_ = 0;
  std::deque<net::Worker> workers_;  // Together, they have one task for each queued job.
};

}  // namespace graftd::auth
