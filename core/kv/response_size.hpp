#pragma once

#include "core/kv/request.hpp"
#include "core/kv/state_machine.hpp"

#include <cstdint>

namespace graftd::kv {

// Returns the approximate size of the keys, values and leases that `request` would read from
// `store`, without executing it. Both branches of a transaction count. Takes microseconds: a
// request that examines more than about 1,000 keys counts as StateMachine::range_bytes_max,
// whatever it returns, and so does a further page of a range. Watches count as 0.
std::uint64_t estimate_response_bytes(const StateMachine& store, const Request& request);

// Returns the approximate size of the keys, values and leases in `response`. Watch events count as
// 0.
std::uint64_t approximate_read_bytes(const Response& response);

}  // namespace graftd::kv
