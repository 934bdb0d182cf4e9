#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"

#include <optional>

// Reads of keys and ranges in etcd's words.

namespace graftd {

// `end` empty: one key; a single zero byte: all from `key` on; else up to there. The wrong way
// round it is empty.
KeyRange etcd_range(const std::string& key, const std::string& end);

void write_key_value(etcdserverpb::KeyValue& out, const Cell& cell);

// Nothing: it can be asked.
std::optional<GrpcStatus> flaw_in(const etcdserverpb::RangeRequest& asked);

// What the store is asked for: all of a range where etcd sorts or sifts it before its limit.
ReadKeys read_of(const etcdserverpb::RangeRequest& asked);
// Sorted, sifted and cut.
void write_range_response(etcdserverpb::RangeResponse& out,
                          const etcdserverpb::RangeRequest& asked,
                          Listing listing);

void answer_range(EtcdStore& store,
                  const etcdserverpb::RangeRequest& asked,
                  const EtcdReply<etcdserverpb::RangeResponse>& reply);

}  // namespace graftd
