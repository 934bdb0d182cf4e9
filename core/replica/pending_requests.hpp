#pragma once

#include "core/kv/request.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace graftd::replica {

// What a pending request is waiting for.
namespace phase {

// Waits until a leader is known and accepts requests.
struct Queued {};

// Was sent to `leader` in `message`, and waits for the reply.
struct Forwarded {
  NodeId leader;
  MessageId message;
};

// Was appended to the log, and waits until any entry at `index` is applied.
struct Proposed {
  Index index;
  Term term;
};

// Waits until a quorum confirms the leader (ReadIndex, thesis §6.4).
struct Reading {
  std::uint64_t read_id = 0;  // From Raft::request_read().
};

// A membership change waits for earlier changes, or for a server to respond or catch up.
struct Reconfiguring {
  std::uint64_t round = 0;  // The heartbeat round that probes the new quorum; 0 before it starts.
};

// A leadership transfer waits for the successor to take over.
struct Transferring {};

// A watch is parked in the WatchHub.
struct Watching {};

// The leader has answered. The outcome is held until this member has applied the entry `index`, so
// that a client finds its own writes in later local reads and watches.
struct Applying {
  Index index;
  std::shared_ptr<kv::Response>
      response;  // not by value, which would double the size of every request
};

}  // namespace phase

using Phase = std::variant<phase::Queued,
                           phase::Forwarded,
                           phase::Proposed,
                           phase::Reading,
                           phase::Reconfiguring,
                           phase::Transferring,
                           phase::Watching,
                           phase::Applying>;

// The follower that forwarded a request, and the message that carried it.
struct Origin {
  NodeId node;
  MessageId message;
};

// A request that was admitted and has no response yet.
struct PendingRequest {
  kv::RequestId id{};              // Set for a request of a local client.
  std::optional<Origin> origin{};  // Set for a request that a follower forwarded.
  kv::Request request;
  Instant received_at{};
  Instant deadline{};
  std::string op_id{};  // Identifies the request in events; may be empty.
  Phase phase{};
  std::optional<kv::AuthGuard> guard{};
  bool maybe_applied = false;  // An earlier attempt by this member may have taken effect.
  std::uint64_t bytes = 0;     // The approximate size in bytes; set by PendingRequests::add().
};

// Identifies a pending request. Tickets increase in order of arrival and are never reused.
using PendingId = std::uint64_t;

// The table of pending requests, indexed by deadline and by what each request is waiting for.
//
// A function that takes a ticket requires that the request is still pending. Lists of tickets are
// copies, so the caller may change the table while it iterates over one.
class PendingRequests {
 public:
  PendingId add(PendingRequest request);

  // Removes and returns a request. The caller must send its response; see Responder.
  PendingRequest remove(PendingId pending_id);

  // The reference is valid until the request is removed.
  const PendingRequest& at(PendingId pending_id) const { return requests_.at(pending_id); }

  // Returns the command for a put or delete request. The data is moved out of the request, unless
  // the write is in a session and may therefore be proposed again.
  std::variant<kv::Put, kv::Delete> extract_write(PendingId pending_id);

  void set_phase(PendingId pending_id, Phase phase);

  // Queues a request again whose last attempt may still take effect, and records that it may.
  void retry(PendingId pending_id);

  std::size_t size() const { return requests_.size(); }

  // Returns the total weight that the requests had when they were added.
  std::uint64_t bytes() const { return bytes_; }

  // Returns the request that was forwarded in this message, if it still waits for the reply.
  std::optional<PendingId> find_forwarded(MessageId message) const;

  // Returns the request that waits for the confirmation of this read, if any.
  std::optional<PendingId> find_read(std::uint64_t read_id) const;

  // Returns all requests in the phase Reading, in the order of their reads.
  std::vector<PendingId> reads() const;

  // Returns the earliest proposal at this index, if any. Several terms may propose at one index.
  std::optional<PendingId> find_proposed(Index index) const;

  // Returns the proposals at or below this index, in log order.
  std::vector<PendingId> proposed_up_to(Index index) const;

  // Returns the request in the phase Applying with the lowest index, if that is at most `index`.
  std::optional<PendingId> find_applying(Index index) const;

  // Returns the requests whose deadline is at or before `now`, earliest first.
  std::vector<PendingId> expired(Instant now) const;

  // Returns the earliest deadline, or nullopt if the table is empty.
  std::optional<Instant> next_deadline() const;

  // Returns the requests in phase P, oldest first. Proposed, Reading and Applying have their own
  // lookups above and cannot be used here.
  template <class P>
  std::vector<PendingId> in_phase() const {
    const IdSet& pending_ids = ids_in_phase<P>();
    return {pending_ids.begin(), pending_ids.end()};
  }

  template <class P>
  bool any_in_phase() const {
    return !ids_in_phase<P>().empty();
  }

 private:
  using IdSet = std::pmr::set<PendingId>;

  template <class P>
  const IdSet& ids_in_phase() const {
    static_assert(!std::is_same_v<P, phase::Proposed> && !std::is_same_v<P, phase::Reading> &&
                  !std::is_same_v<P, phase::Applying>);
    return by_phase_[Phase(P{}).index()];
  }

  void add_to_index(PendingId pending_id, const Phase& phase);
  void remove_from_index(PendingId pending_id, const Phase& phase);

  // Each request has a node in several containers. The pool keeps those allocations off the heap.
  std::pmr::unsynchronized_pool_resource pool_;
  std::pmr::map<PendingId, PendingRequest> requests_{&pool_};
  std::pmr::set<std::pair<Instant, PendingId>> by_deadline_{&pool_};
  std::pmr::map<MessageId, PendingId> by_message_{&pool_};
  std::pmr::map<std::uint64_t, PendingId> by_read_{&pool_};
  std::pmr::multimap<Index, PendingId> by_index_{&pool_};
  std::pmr::set<std::pair<Index, PendingId>> by_applying_{&pool_};
  std::pmr::vector<IdSet> by_phase_{std::variant_size_v<Phase>, &pool_};
  std::uint64_t bytes_ = 0;
  PendingId last_id_ = 0;
};

}  // namespace graftd::replica
