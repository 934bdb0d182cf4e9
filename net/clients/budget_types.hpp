#pragma once

#include "net/clients/activity.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

// The resources, settings and metrics of a ClientBudget (client_budget.hpp).

namespace graftd::net {

// The kinds of resources that a client can hold.
enum class Resource : std::uint8_t {
  // Bytes of memory: buffers, parsed requests, watch registrations and unsent responses.
  memory,
  connections,
  // Open HTTP/2 streams and streamed HTTP/1.1 responses.
  streams,
  watches,
  // Requests that have been started and not answered. Long-lived calls do not count.
  requests,
  // Bytes of those requests. The replica's own limits are higher, so one client cannot reach them.
  request_bytes,
};
inline constexpr std::size_t resource_count = 6;

// Returns the name of `resource` for metric labels and log fields, for example "request_bytes".
std::string_view name_of(Resource resource);

// The kinds of Resource::memory that the budget distinguishes. The rest of it belongs to requests
// that are small or wait.
enum class MemoryUse : std::uint8_t {
  upload,   // The buffer of a large message that is arriving, or that waits to start.
  request,  // The copies of a large request that has started.
  // Responses that are being produced or sent. A request that holds some must not wait for more.
  response,
  lasting,  // Connections, long-lived streams and watches. It is the last, and is not waited for.
};
inline constexpr std::size_t memory_use_count = 4;

// An amount of each Resource.
struct ResourceAmounts {
  std::size_t memory = 0;  // In bytes.
  std::size_t connections = 0;
  std::size_t streams = 0;
  std::size_t watches = 0;
  std::size_t requests = 0;
  std::size_t request_bytes = 0;

  std::size_t& operator[](Resource resource);
  std::size_t operator[](Resource resource) const;
};

// How far a connection's client has been identified. On a server that requires no credentials,
// every client is a `user`.
enum class Trust : std::uint8_t { anonymous, user, admin };

// The settings of a ClientBudget. A node derives its limits in net/service/overload.hpp.
struct ClientBudgetOptions {
  // The limits for all authenticated connections together.
  ResourceAmounts limits{.memory = 448 << 20,
                         .connections = 16'384,
                         .streams = 200'000,
                         .watches = 200'000,
                         .requests = 6144,
                         .request_bytes = 48 << 20};
  // The limits for all anonymous connections together, in addition to `limits`. Their memory is a
  // reserve, which they may exceed by what the other connections leave free.
  ResourceAmounts anonymous_limits{.memory = 4 << 20,
                                   .connections = 1024,
                                   .streams = 2048,
                                   .watches = 0,
                                   .requests = 512,
                                   .request_bytes = 2 << 20};
  // Optional. Returns true while the server requires credentials. New connections then start as
  // Trust::anonymous; otherwise they start as Trust::user. Must be thread-safe.
  std::function<bool()> requires_credentials{};
  // Optional. Receives a log message, at most once a minute for each resource, when clients are
  // evicted, and likewise when they are refused. Must be thread-safe.
  std::function<void(const std::string& message)> logger{};
  // How long a connection must have been idle before a new connection of the same user may
  // replace it.
  std::chrono::milliseconds idle_eviction_after{1000};
  // The flag that raises the limits, for error messages. Empty if there is none.
  std::string flag{};
  ActivityOptions activity{};
  // The clock. Must be thread-safe.
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

// A snapshot of the metrics of a ClientBudget.
struct ClientBudgetStats {
  ResourceAmounts used;            // By authenticated connections.
  ResourceAmounts anonymous_used;  // By anonymous connections.
  ResourceAmounts evictions;       // Connections closed since the start, by the scarce resource.
  ResourceAmounts refusals;        // Times that a client was refused or began to wait.
};

}  // namespace graftd::net
