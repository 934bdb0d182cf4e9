#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

// The methods of etcd's KV service that change the store. Range is in ranges.hpp.

namespace graftd::etcd {

// Handles KV.Put: writes one key, with support for leases, prev_kv, ignore_value and ignore_lease.
// Fails if the key is empty, the key or value is too large, or the lease does not exist.
void handle_put(ServiceContext& context,
                const etcdserverpb::PutRequest& request,
                const Responder<etcdserverpb::PutResponse>& respond);
// Creates a handler for KV.DeleteRange, which deletes a key or key range and responds with the
// number of deleted keys. If prev_kv is set and the previous values exceed 2 GiB, the keys are
// deleted but the call fails with RESOURCE_EXHAUSTED.
std::shared_ptr<Handler> make_delete_range_handler();
// Creates a handler for KV.Txn, which atomically evaluates the comparisons and executes the success
// or failure branch. If the response exceeds 2 GiB, the transaction is applied but the call fails
// with RESOURCE_EXHAUSTED. A transaction that only reads is served like a Range.
std::shared_ptr<Handler> make_txn_handler();
// Handles KV.Compact: discards the MVCC history before the given revision. Fails with OUT_OF_RANGE
// for a revision that is already compacted or is in the future.
void handle_compact(ServiceContext& context,
                    const etcdserverpb::CompactionRequest& request,
                    const Responder<etcdserverpb::CompactionResponse>& respond);

}  // namespace graftd::etcd
