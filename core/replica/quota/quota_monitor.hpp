#pragma once

#include "core/event/recorder.hpp"
#include "core/kv/request.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/quota/auto_compactor.hpp"

#include <expected>
#include <string>

namespace graftd::replica {

// The parts of the storage quota that are not replicated: log lines, status figures and the check
// of a joining server. The state machine enforces the quota (core/kv/quota/quota.hpp).
class QuotaMonitor {
 public:
  // Keeps references to all arguments, which must outlive this object.
  QuotaMonitor(raft::Raft& raft,
               const AppliedState& state,
               const AutoCompactor& compactor,
               event::Recorder& recorder)
      : raft_(raft), state_(state), compactor_(compactor), recorder_(recorder) {}

  // Logs a change of the limit or the alarm, a usage of 80% or more, and forced compactions that
  // shorten the retention. Call it after committed entries were applied.
  void advance(StepContext& ctx);

  // Fails if `join` brings an empty data directory whose quota is too small for the
  // stored data. A member that restarts with its data is never rejected.
  std::expected<void, kv::Error> admit_join(const kv::JoinRequest& join) const;

  // Sets the quota fields of `response`.
  void fill_status(kv::StatusResponse& response) const;

 private:
  void log(StepContext& ctx, std::string level, std::string message, std::string hint = "");
  void log_alarm_changes(StepContext& ctx, const kv::Alarms& before, const kv::Alarms& after);
  void log_forced_compaction(StepContext& ctx);
  void clear_idle_alarm(StepContext& ctx);

  raft::Raft& raft_;
  const AppliedState& state_;
  const AutoCompactor& compactor_;
  event::Recorder& recorder_;
  kv::QuotaStatus previous_;  // The status after the previous step.
  bool is_nearly_full_ = false;
  Revision logged_forced_;  // The last forced compaction that was logged or needed no warning.
  Instant next_forced_warning_{};
  Instant next_alarm_check_{};
};

}  // namespace graftd::replica
