#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"

#include <optional>

// Reads of keys and ranges in etcd's words.

namespace graftd::etcd {

// `end` empty: one key; a single zero byte: all from `key` on; else up to there. The wrong way
// round it is empty.
kv::KeyRange to_key_range(const std::string& key, const std::string& end);

void write_key_value(etcdserverpb::KeyValue& out, const kv::KeyValue& kv);

// Nothing: it can be asked.
std::optional<grpc::Status> validate_range(const etcdserverpb::RangeRequest& request);

// What the store is asked for: all of a range where etcd sorts or sifts it before its limit.
kv::RangeOp to_range_op(const etcdserverpb::RangeRequest& request);
// Sorted, sifted and cut.
void write_range_response(etcdserverpb::RangeResponse& out,
                          const etcdserverpb::RangeRequest& request,
                          kv::RangeResult range);

void handle_range(ServiceContext& context,
                  const etcdserverpb::RangeRequest& request,
                  const Responder<etcdserverpb::RangeResponse>& respond);

}  // namespace graftd::etcd
