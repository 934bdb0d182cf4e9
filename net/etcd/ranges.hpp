#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"

#include <optional>

// The Range method of etcd's KV service, and the conversions of key ranges and key-value pairs that
// other methods share.

namespace graftd::etcd {

// Converts etcd's `key` and `range_end` to a key range. An empty `end` selects only `key`, a single
// zero byte selects all keys from `key` on, and any other value selects [key, end), which is empty
// if `end` <= `key`.
kv::KeyRange to_key_range(const std::string& key, const std::string& end);

// Copies the key, value, revisions, version and lease of `kv` into etcd's KeyValue message.
void write_key_value(etcdserverpb::KeyValue& out, const kv::KeyValue& kv);

// Returns INVALID_ARGUMENT if the request has an empty or too long key or an unknown sort option,
// or nullopt if it is valid.
std::optional<grpc::Status> validate_range(const etcdserverpb::RangeRequest& request,
                                           const Options& options);

// Converts a validated range request to the read that the store executes. The read has no limit if
// the request has a sort order or a revision filter, because etcd applies those before the limit.
// write_range_response() does the sorting and filtering.
kv::RangeOp to_range_op(const etcdserverpb::RangeRequest& request);
// Fills in `out`, except for its header, from `range`, the result of to_range_op(request). Applies
// the request's revision filters, sort order, limit and keys_only option.
void write_range_response(etcdserverpb::RangeResponse& out,
                          const etcdserverpb::RangeRequest& request,
                          kv::RangeResult range);

// Handles KV.Range: reads a key or key range at a single revision, linearizably unless the request
// is serializable. Fails with RESOURCE_EXHAUSTED if the range exceeds about 64 MiB, and with
// OUT_OF_RANGE for a compacted or future revision.
void handle_range(ServiceContext& context,
                  const etcdserverpb::RangeRequest& request,
                  const Responder<etcdserverpb::RangeResponse>& respond);

}  // namespace graftd::etcd
