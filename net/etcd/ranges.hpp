#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"
#include "net/etcd/response_encoder.hpp"

#include <expected>
#include <memory>

// The Range and RangeStream methods of etcd's KV service, and the conversions of key ranges and
// key-value pairs that other methods share.

namespace graftd::etcd {

// Converts etcd's `key` and `range_end` to a key range. An empty `end` selects only `key`, a single
// zero byte selects all keys from `key` on, and any other value selects [key, end), which is empty
// if `end` <= `key`.
kv::KeyRange to_key_range(const std::string& key, const std::string& end);

// Copies the key, value, revisions, version and lease of `kv` into etcd's KeyValue message.
void write_key_value(etcdserverpb::KeyValue& out, const kv::KeyValue& kv);

// Fails with INVALID_ARGUMENT if the request has an empty key or an unknown sort option.
std::expected<void, grpc::Status> require_valid_range(const etcdserverpb::RangeRequest& request);

// Converts a validated range request to the read that the store executes. The read has no limit if
// the request has a sort order or a revision filter, because etcd applies those before the limit.
kv::RangeOp to_range_op(const etcdserverpb::RangeRequest& request);
// Adds the fields of a RangeResponse that follow its header. `read` is the result of to_range_op(),
// and `first_page` is what the store returned for it.
void add_range_fields(ResponseEncoder& out,
                      const RangeOptions& options,
                      kv::RangeOp read,
                      const kv::RangeResult& first_page);

// Creates a handler for KV.Range, which reads a key or key range at a single revision, linearizably
// unless the request is serializable. It fails with RESOURCE_EXHAUSTED if the response exceeds
// 2 GiB, and with OUT_OF_RANGE for a compacted or future revision.
std::shared_ptr<Handler> make_range_handler();
// Creates a handler for KV.RangeStream (etcd 3.7), which returns the result of Range, of any size,
// in several messages. As in etcd, sorting and revision filters fail with UNIMPLEMENTED.
std::shared_ptr<Handler> make_range_stream_handler();

}  // namespace graftd::etcd
