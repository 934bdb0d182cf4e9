#pragma once

#include "core/kv/request.hpp"

#include <optional>

namespace graftd::replica {

// Returns true for a put, a delete, a transaction that can write, or a change of the users.
bool is_write(const kv::Request& request);

// Returns true for a put, and for a transaction with a put or a lease grant in any branch.
bool adds_data(const kv::Request& request);

// Returns true for a transaction that only reads, and therefore does not enter the log.
bool is_read_only_txn(const kv::Request& request);

// Returns how a range read or a transaction treats a large result; Paging::none for other requests.
kv::Paging paging_of(const kv::Request& request);

// Returns true if the client reads a large result page by page; see kv::Paging::pinned.
inline bool is_paged(const kv::Request& request) {
  return paging_of(request) == kv::Paging::pinned;
}

// Returns true for reads, watches, keep-alives and queries about the cluster.
bool is_read_only(const kv::Request& request);

// Returns true for a read of keys or leases that any member serves from its own state.
bool is_local_read(const kv::Request& request);

// Returns true for a get, a range read, a read-only transaction or a read of the users, none of
// which is ever forwarded.
bool is_key_read(const kv::Request& request);

// Returns the session key of a write, or nullopt if the request is not a write in a session.
std::optional<kv::SessionKey> find_session_key(const kv::Request& request);

// Returns true if executing the request twice does no harm: it changes nothing, is an idempotent
// membership change, or belongs to a session.
bool is_retryable(const kv::Request& request);

// Returns true if the request removes a member, by name or by numeric ID.
bool is_removal(const kv::Request& request);

}  // namespace graftd::replica
