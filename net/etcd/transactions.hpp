#pragma once

#include "net/etcd/handler.hpp"

// The methods of etcd's KV service that change the store. Range is in ranges.hpp.

namespace graftd::etcd {

// Handles KV.Put: writes one key, with support for leases, prev_kv, ignore_value and ignore_lease.
// Fails if the key is empty, the key or value is too large, or the lease does not exist.
void handle_put(ServiceContext& context,
                const etcdserverpb::PutRequest& request,
                const Responder<etcdserverpb::PutResponse>& respond);
// Handles KV.DeleteRange: deletes a key or key range and responds with the number of deleted keys.
// If prev_kv is set and the previous values exceed 2 GiB, the keys are deleted but the call fails
// with RESOURCE_EXHAUSTED.
void handle_delete_range(ServiceContext& context,
                         const etcdserverpb::DeleteRangeRequest& request,
                         const Responder<etcdserverpb::DeleteRangeResponse>& respond);
// Handles KV.Txn: atomically evaluates the comparisons and executes the success or failure branch.
// If its reads exceed 2 GiB, the transaction is applied but the call fails with RESOURCE_EXHAUSTED.
void handle_txn(ServiceContext& context,
                const etcdserverpb::TxnRequest& request,
                const Responder<etcdserverpb::TxnResponse>& respond);
// Handles KV.Compact: discards the MVCC history before the given revision. Fails with OUT_OF_RANGE
// for a revision that is already compacted or is in the future.
void handle_compact(ServiceContext& context,
                    const etcdserverpb::CompactionRequest& request,
                    const Responder<etcdserverpb::CompactionResponse>& respond);

}  // namespace graftd::etcd
