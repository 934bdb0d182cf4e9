#pragma once

#include <cstddef>

// Estimates of the memory that a request takes, on which the connections and the request scheduler
// must agree.

namespace graftd::net {

// A request up to this size never waits behind larger ones.
inline constexpr std::size_t small_request_bytes_max = 4 << 10;

// The memory of a short response, which may pass larger ones. Such a response has up to 64 KiB, and
// exists twice while it is encoded.
inline constexpr std::size_t short_response_memory_max = 2 * (64 << 10);

// The replica has one copy of a started request, and the authorizer keeps another for retries. The
// connection charges them.
inline constexpr std::size_t started_request_copies = 2;
// While a request waits in the scheduler, its handler and its AuthContext hold further copies and
// their own state. The scheduler charges them for a small request. For a larger one, the connection
// does so in advance, while the request can still be held back.
inline constexpr std::size_t waiting_request_copies = 4;
inline constexpr std::size_t waiting_request_overhead_bytes = 2 << 10;

// The most that one request needs at any time.
inline constexpr std::size_t request_copies_max = started_request_copies + waiting_request_copies;

}  // namespace graftd::net
