#pragma once

#include "net/auth/callbacks.hpp"
#include "net/auth/hash_queue.hpp"

#include <cstdint>
#include <functional>
#include <map>

namespace graftd::auth {

// One thread's jobs in the node's HashQueue. Not thread-safe. Call HashQueue::stop() before
// destroying it, because the jobs refer to it.
class HashJobs {
 public:
  // The arguments must outlive this object.
  HashJobs(HashQueue& queue, const Callbacks& callbacks) : queue_(queue), callbacks_(callbacks) {}

  // Runs `job` on the hash thread, then calls `done` with success on this thread. `done` receives
  // `busy` instead if the job is dropped, because the queue is full or `is_awaited` has returned
  // false; see HashQueue::Job.
  void run(const Requester& requester,
           std::function<bool()> is_awaited,
           std::function<void()> job,
           OutcomeCallback done);

 private:
  HashQueue& queue_;
  const Callbacks& callbacks_;
  std::map<std::uint64_t, OutcomeCallback> waiting_;  // By job ID.
  std::uint64_t last_job_id_ = 0;
};

}  // namespace graftd::auth
