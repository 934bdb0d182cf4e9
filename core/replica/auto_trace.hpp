#pragma once

#include "core/cluster/entry.hpp"
#include "core/event/event.hpp"
#include "core/raft/state.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"

// Implements Options::is_trace_automatic. A full trace contains keys and values, which only some
// clients may read once a cluster has users. The replica therefore lowers an automatic trace for
// good as soon as its state or its log has users, committed or not. A replica that is still
// catching up cannot know whether users follow in the log, so it omits keys and values until then.

namespace graftd::replica {

// Returns true if `entry` changes the users, roles or tokens.
bool changes_auth_state(const Entry& entry);

// Keeps keys and values out of the events of a replica that has or may have users.
class AutoTrace {
 public:
  // Lowers the trace of `recorder` at once if the recovered state or log has users.
  AutoTrace(const Options& options,
            const raft::State& raft,
            const AppliedState& state,
            event::Recorder& recorder);

  // Call it at the end of each step, whose events follow the first `earlier_events` in `ctx`.
  void end_step(StepContext& ctx, std::size_t earlier_events, bool has_recovered) {
    if (is_enabled_ && recorder_.is_full_trace()) {
      limit(ctx, earlier_events, has_recovered);
    }
  }

 private:
  void limit(StepContext& ctx, std::size_t earlier_events, bool has_recovered);
  // Returns true if the applied state has ever had users, or an entry from `first` on changes them.
  bool has_users(Index first) const;

  const bool is_enabled_;
  const raft::State& raft_;
  const AppliedState& state_;
  event::Recorder& recorder_;
};

}  // namespace graftd::replica
