#pragma once

#include "core/kv/request.hpp"

#include <cstdint>
#include <string_view>

// The one table that classifies requests. Code that treats a class of requests alike asks for a
// trait and names no request type. The table has no default row, so a new type does not compile
// until it has a row in request_traits.cpp.

namespace graftd::replica {

// The state that a request reads or changes.
enum class Subject : std::uint8_t { keys, leases, sessions, users, cluster };

// What a request does to its Subject.
enum class Access : std::uint8_t {
  reads,        // No outcome is ever unknown to the client. This includes a keep-alive.
  writes,       // A client's write, which passes the WriteThrottle.
  administers,  // An operator's change, which is not throttled.
};

// Which member serves a request, and when.
enum class Route : std::uint8_t {
  immediate,   // The receiving member, even while it is recovering.
  local,       // The receiving member, once it has recovered.
  read_index,  // The receiving member, once the leader has confirmed the read (thesis §6.4).
  leader,      // The leader, to which other members forward the request.
};

// The part of the voters' disks that a request needs; see Options::disk_reserve.
enum class DiskUse : std::uint8_t {
  no_disk,
  reserve,     // The request can free space, or is needed for a request that can.
  free_space,  // The request adds data, and must leave the reserve alone.
};

// How a client's request waits for its turn before it reaches the replica.
enum class Queuing : std::uint8_t {
  unqueued,
  by_size,
  by_range,  // Like `by_size`, but a large result makes the request a scan.
  renewal,   // Apart from all other requests, so that overload does not cost a holder its lease.
};

// Whether a member may execute a request again if the outcome of an attempt is unknown.
enum class Retry : std::uint8_t { repeatable, at_most_once };

// One row of the table.
struct RequestTraits {
  std::string_view name;  // The kind of the request in events.
  Subject subject;
  Access access;
  Route route;
  DiskUse disk_use;
  Queuing queuing;
  Retry retry;
  kv::Paging paging = kv::Paging::none;
  // The session key of a write in a session, or null. Points into the request.
  const kv::SessionKey* session = nullptr;
  bool loads_values = true;  // False if the client receives the response's values unloaded.
};

// Returns the traits of `request`. For a transaction, this may inspect every operation.
RequestTraits traits_of(const kv::Request& request);

inline bool is_write(const kv::Request& request) {
  return traits_of(request).access == Access::writes;
}

inline bool is_read_only(const kv::Request& request) {
  return traits_of(request).access == Access::reads;
}

inline bool is_local_read(const kv::Request& request) {
  return traits_of(request).route == Route::local;
}

inline bool is_retryable(const kv::Request& request) {
  return traits_of(request).retry == Retry::repeatable;
}

inline bool is_paged(const kv::Request& request) {
  return traits_of(request).paging == kv::Paging::pinned;
}

}  // namespace graftd::replica
