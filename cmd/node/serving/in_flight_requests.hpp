#pragma once

#include "cmd/node/monitoring/request_stats.hpp"
#include "core/replica/base/client_response.hpp"
#include "net/service/request_scheduler.hpp"

#include <cstdint>
#include <unordered_map>

namespace graftd::node {

// The requests that were submitted to the replica and await a response, each with its response
// callback. Request IDs are consecutive from 1. Use it only on the event loop's thread.
class InFlightRequests {
 public:
  // Returns the ID that the next add() will assign. The caller needs it in advance, because it
  // submits a request to the replica before it calls add().
  kv::RequestId next_id() const { return {last_id_ + 1}; }

  // Registers a request under the ID next_id(). `received_at` is the start of its measured latency,
  // and complete() calls `done`.
  void add(RequestKind kind, Instant received_at, service::ResponseSink done);
  // Removes the request `response.id`, records its latency or failure, and then calls its callback.
  // Requires: that request is in flight.
  void complete(replica::ClientResponse&& response);

  // Returns the latencies and failures of all completed requests.
  const RequestStats& stats() const { return stats_; }

  // Returns the number of writes that await a response.
  std::uint64_t pending_writes() const { return pending_writes_; }

 private:
  struct InFlight {
    service::ResponseSink done;
    RequestKind kind;
    Instant received_at;
  };

  std::unordered_map<std::uint64_t, InFlight> requests_;  // By kv::RequestId.
  std::uint64_t last_id_ = 0;
  std::uint64_t pending_writes_ = 0;
  RequestStats stats_;
};

}  // namespace graftd::node
