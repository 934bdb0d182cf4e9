#pragma once

#include "core/base/types.hpp"
#include "core/kv/request.hpp"
#include "net/histogram.hpp"

#include <array>
#include <cstdint>

namespace graftd::node {

// The buckets for the percentiles of the health report, up to about an hour. Their midpoints have
// an error of about 3%; the buckets that Prometheus scrapes are too wide for that.
inline constexpr auto report_bounds_us = net::log_linear_bounds_us<16, 32>();

// The class of a client request in the latency metrics. A `write` waits for a quorum to persist it,
// a linearizable `read` for a quorum to confirm the leader, and a `local_read` only for this node.
enum class RequestKind : std::uint8_t { write, read, local_read, other };

// Returns the class of `request` in the latency metrics. Puts, deletes and transactions are writes,
// gets and ranges are reads or local reads, and everything else is `other`.
RequestKind classify_request(const kv::Request& request);

// The latency histograms of the client requests on this node. Not thread-safe.
class RequestStats {
 public:
  // Records a completed request. Only a successful one enters the histogram of `kind`.
  void record(RequestKind kind, const kv::Response& response, Duration elapsed);

  // Returns the latencies of the successful requests of `kind`.
  const net::Histogram& latencies(RequestKind kind) const {
    return latencies_.at(static_cast<std::size_t>(kind));
  }

  // Returns the latencies of all reads and writes, including the failed ones.
  const net::Histogram& key_requests() const { return key_requests_; }

  // Returns the number of writes that Raft did not commit in time. Writes that were rejected for
  // their content or for a limit do not count.
  std::uint64_t failed_proposals() const { return failed_proposals_; }

 private:
  std::uint64_t failed_proposals_ = 0;
  net::Histogram key_requests_{report_bounds_us};
  std::array<net::Histogram, 4> latencies_;
};

}  // namespace graftd::node
