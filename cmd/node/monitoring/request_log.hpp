#pragma once

#include "net/clients/activity.hpp"

#include <cstdint>

// The slow-request log and the access log, whose lines have the same fields. Thread-safe.

namespace graftd::node {

// Logs a warning. `suppressed` slow requests were not logged before this one.
void log_slow_request(const net::RequestRecord& record, std::uint64_t suppressed);

// Logs a request that has ended, whatever the log level is.
void log_access(const net::RequestRecord& record);

}  // namespace graftd::node
