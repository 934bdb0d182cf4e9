#include "net/auth/hash_jobs.hpp"

#include <utility>

namespace graftd::auth {

// `done` is not passed to the queue, so its captures are used and destroyed only on this thread.
void HashJobs::run(const Requester& requester,
                   std::function<bool()> is_awaited,
                   std::function<void()> job,
                   OutcomeCallback done) {
  const std::uint64_t job_id = ++last_job_id_;
  waiting_.emplace(job_id, std::move(done));
  const auto finish = [this, job_id](const AuthOutcome& outcome) {
    callbacks_.post([this, job_id, outcome] { waiting_.extract(job_id).mapped()(outcome); });
  };
  const auto run = [finish, job = std::move(job)] {
    job();
    finish({});
  };
  queue_.submit(requester, {std::move(is_awaited), run, [finish] {
                              finish(std::unexpected(too_many_attempts_error()));
                            }});
}

}  // namespace graftd::auth
