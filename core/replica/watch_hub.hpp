#pragma once

#include "core/kv/request.hpp"
#include "core/kv/state_machine.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/watch_index.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

namespace graftd::replica {

// Serves watches from this member's MVCC history, whichever member is the leader.
//
// A watch is a series of long polls. Each WatchRequest gets one batch of events and the revision at
// which the next request continues. A request with nothing to report is parked here until one of
// its keys changes. No events are buffered, so a slow client costs no memory.
//
// The hub only computes outcomes; the caller sends them. A watch is no longer parked once its
// outcome has been returned. `leader_lost` means that the member's LeaderContact is `lost`.
class WatchHub {
 public:
  struct Result {
    PendingId pending_id = 0;
    kv::Response response;
  };

  explicit WatchHub(const kv::StateMachine& store) : store_(store) {}

  // Serves a request, or parks it under `ticket` and returns nullopt. The outcome is Watched,
  // `compacted` if the start revision is gone, or `no_quorum` if a request that requires a leader
  // would have to wait without one. A parked `request` is not copied, and must stay valid.
  std::optional<kv::Response> watch(PendingId pending_id,
                                    const kv::WatchRequest& request,
                                    Instant now,
                                    bool leader_lost);

  // Returns the outcomes of the parked watches whose keys have changed since the last call, in
  // ticket order. Call it after the store has changed and before compacted history is freed.
  std::vector<Result> notify(Instant now, bool leader_lost);

  // Ends a parked watch at its deadline. Returns an empty batch with the revision to continue at.
  kv::Response expire(PendingId pending_id, Instant now);

  // Fails the parked watches that require a leader with `no_quorum`, in ticket order.
  std::vector<Result> on_leader_lost();

  // Returns the oldest revision that must stay in memory, or json_safe_limit if there is none. Each
  // batch pins its revisions for one to two seconds. Otherwise a compaction between two polls would
  // cancel a watch that is keeping up.
  Revision oldest_pinned(Instant now);

  // Returns the number of parked watches.
  std::size_t size() const { return parked_.size(); }

 private:
  struct ParkedWatch {
    const kv::WatchRequest* request = nullptr;
    Revision next_revision;  // The watch has seen all earlier revisions.
  };

  static constexpr Duration pin_period = std::chrono::seconds(1);
  static constexpr Revision nothing_pinned{json_safe_limit};

  // Returns the outcome of `watch`, or advances watch.next and returns nullopt if it has to wait.
  // `oldest` is the first revision that it may read.
  std::optional<kv::Response> poll(ParkedWatch& watch,
                                   Revision oldest,
                                   Instant now,
                                   bool leader_lost);
  // Pins the revisions of a batch and returns it as an outcome.
  kv::Response deliver(kv::WatchBatch batch, Instant now);
  void unpark(PendingId pending_id);

  const kv::StateMachine& store_;
  std::map<PendingId, ParkedWatch> parked_;
  WatchIndex index_;
  Revision notified_revision_;  // Parked watches have no events up to this revision.

  Instant pin_period_start_;
  Revision pinned_current_ = nothing_pinned;   // In the current period.
  Revision pinned_previous_ = nothing_pinned;  // In the previous period.
};

}  // namespace graftd::replica
