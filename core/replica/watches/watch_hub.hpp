#pragma once

#include "core/kv/request.hpp"
#include "core/kv/state_machine.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/watches/watch_index.hpp"

#include <cstddef>
#include <cstdint>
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
// A node does not park a request for each watch of its clients. Each thread that serves clients has
// one series of polls for all keys, its feed, and matches the events with the watches itself.
//
// The hub only computes responses; the caller sends them. A watch is no longer parked once its
// response has been returned. `leader_lost` means that the member's LeaderContact is `lost`.
class WatchHub {
 public:
  // A response that the caller must send to the watch request `pending_id`.
  struct Result {
    PendingId pending_id = 0;
    kv::Response response;
  };

  // Serves watches from the MVCC history of `store`, which must outlive this object.
  explicit WatchHub(const kv::StateMachine& store) : store_(store) {}

  // Returns the response to a watch request, or parks the request under `pending_id` and returns
  // nullopt if it has to wait for changes. The response is a kv::WatchResponse, `compacted` if the
  // start revision is gone, or `no_quorum` if the request requires a leader and would have to wait
  // while `leader_lost` is true. A parked `request` is not copied, and must stay valid.
  std::optional<kv::Response> watch(PendingId pending_id,
                                    const kv::WatchRequest& request,
                                    Instant now,
                                    bool leader_lost);

  // Removes the waiting (parked) watches whose keys have changed since the last call, and returns
  // their responses in order of arrival. If `leader_lost` is true (no leader for three election
  // timeouts), a watch that requires a leader fails instead of waiting longer. Call it after the
  // store has changed and before compacted history is freed.
  std::vector<Result> notify(Instant now, bool leader_lost);

  // Removes a waiting (parked) watch request whose deadline has passed. Returns its response, which
  // has no events and names the revision at which the next request continues.
  kv::Response expire(PendingId pending_id, Instant now);

  // Removes the waiting watches that set `require_leader`, and returns a `no_quorum` error for
  // each, in order of arrival. Call it when the member has had no leader for three election
  // timeouts.
  std::vector<Result> on_leader_lost();
  // Likewise for `ends_with_store`. Call it while the member has no store.
  std::vector<Result> on_store_released();

  // Returns the oldest revision that must stay in memory for watches, or json_safe_limit (higher
  // than any revision) if there is none. The revisions of each returned batch of events are kept
  // for one to two seconds. Otherwise a compaction between two polls would cancel a watch that is
  // keeping up.
  Revision oldest_pinned(Instant now);

  // Returns the oldest revision that a feed has yet to read (see kv::WatchRequest::feed_id), or
  // json_safe_limit if there is none. Without `includes_lagging`, a feed that already holds
  // back compacted history does not count.
  Revision oldest_needed_by_feeds(bool includes_lagging) const;

  // Returns the number of parked watches, that is, watch requests that are waiting for a change.
  std::size_t size() const { return parked_.size(); }

 private:
  struct ParkedWatch {
    const kv::WatchRequest* request = nullptr;
    Revision next_revision;  // The watch has seen all earlier revisions.
  };

  static constexpr Duration pin_period = std::chrono::seconds(1);
  static constexpr Revision nothing_pinned{json_safe_limit};

  // Returns the response to `watch`, or advances watch.next_revision and returns nullopt if it has
  // to wait. `oldest` is the first revision that it may read.
  std::optional<kv::Response> poll(ParkedWatch& watch,
                                   Revision oldest,
                                   Instant now,
                                   bool leader_lost);
  kv::Response deliver(const kv::WatchRequest& request, kv::WatchBatch batch, Instant now);
  std::vector<Result> fail_those_with(bool kv::WatchRequest::* flag, const kv::Error& error);
  void unpark(PendingId pending_id);

  const kv::StateMachine& store_;
  std::map<PendingId, ParkedWatch> parked_;
  WatchIndex index_;
  Revision notified_revision_;  // Parked watches have no events up to this revision.

  // The next revision of each feed that has no parked request, by feed ID.
  std::map<std::uint64_t, Revision> feed_positions_;

  Instant pin_period_start_;
  Revision pinned_current_ = nothing_pinned;   // In the current period.
  Revision pinned_previous_ = nothing_pinned;  // In the previous period.
};

}  // namespace graftd::replica
