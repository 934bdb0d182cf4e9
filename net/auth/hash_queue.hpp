#pragma once

#include "net/auth/fair_queue.hpp"
#include "net/clients/client_budget.hpp"
#include "net/loop/worker.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>

namespace graftd::auth {

// Runs slow password hashes on one background thread, which clients share as FairQueue describes.
// Thread-safe.
class HashQueue {
 public:
  // Maximum number of waiting jobs. Beyond it, a job of the largest consumer is dropped.
  static constexpr std::size_t jobs_max = 256;

  struct Job {
    // Optional. The job is dropped if, at its turn, the client has closed this connection and other
    // jobs are waiting.
    std::shared_ptr<const net::ClientAccount> account{};
    std::function<void()> run;  // Called on the background thread.
    // Called instead of `run` if the job is dropped, on any thread.
    std::function<void()> on_dropped;
  };

  // Queues `job`. After stop(), neither of its functions may be called.
  void submit(const Requester& requester, Job job);

  // Waits for the running job and never runs the queued ones.
  void stop() { worker_.stop(); }

 private:
  void run_next();

  std::mutex mutex_;
  FairQueue<Job> jobs_{jobs_max};
  net::Worker worker_{{.thread_name = "graftd-secrets"}};  // Has one task for each queued job.
};

}  // namespace graftd::auth
