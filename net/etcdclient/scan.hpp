#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcdclient/client.hpp"

#include <functional>
#include <string_view>

namespace graftd::etcdclient {

// Makes one call of KV/Range, on a Connection or a Client.
using RangeCall = std::function<pb::RangeResponse(const pb::RangeRequest&)>;

// Calls `visit` for the keys in `range` at `revision` that `selects` accepts, until it returns
// false. Sets `revision` to the latest one if it is 0. Lists the names first, so that only the
// selected values are read, and few of them at once. Throws like `read`.
void scan(const RangeCall& read,
          const kv::KeyRange& range,
          Revision& revision,
          const std::function<bool(std::string_view key)>& selects,
          const std::function<bool(const pb::KeyValue&)>& visit);

}  // namespace graftd::etcdclient
