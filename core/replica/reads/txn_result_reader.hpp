#pragma once

#include "core/kv/state_machine.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/responder.hpp"

#include <cstdint>
#include <deque>

namespace graftd::replica {

// Completes the responses to this member's own clients whose write transactions have deferred reads
// (phase::Collecting). The reads are served from this member's history, so large results neither
// cross a peer connection nor cost the other members anything.
class TxnResultReader {
 public:
  // Keeps references to all arguments, which must outlive this object.
  TxnResultReader(const kv::StateMachine& store, PendingRequests& pending, Responder& responder)
      : store_(store),
        pending_(pending),
        responder_(responder),
        compacted_(store.revisions().compacted) {}

  // Divides `work` (see kv::WorkBudget) among the transactions that this member has applied, and
  // responds to those that are done. Unless `is_tick`, only new ones get a slice.
  void advance(StepContext& ctx, std::uint64_t work, bool is_tick);

  // Returns true if advance() has more work to do.
  bool has_work() const { return has_work_; }

  // Returns the oldest revision that a pending transaction may read. Call it in every pass of the
  // replica before compacted history is freed.
  Revision oldest_pinned();

 private:
  // The requests up to `last_request` were pending when a compaction was applied, and may have been
  // executed before it.
  struct Pin {
    PendingId last_request = 0;
    Revision revision;
  };

  const kv::StateMachine& store_;
  PendingRequests& pending_;
  Responder& responder_;
  bool has_work_ = false;
  Revision compacted_;  // As of the last oldest_pinned().
  std::deque<Pin> pins_;
};

}  // namespace graftd::replica
