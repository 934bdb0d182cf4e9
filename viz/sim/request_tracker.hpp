#pragma once

#include "test/sim/checked/coverage.hpp"
#include "viz/sim/node.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace graftd::sim {

// Receives the response to a client request, or nullopt if the node crashed before it responded.
using ResponseCallback = std::function<void(const std::optional<kv::Response>& response)>;

// Submits client requests to nodes and routes the responses to their callbacks. Throws
// InvariantViolation unless every request gets exactly one response by its deadline or its node
// crashes.
class RequestTracker {
 public:
  // `scheduler` runs the deadline checks, and `coverage` counts requests and responses. Both must
  // outlive this object.
  RequestTracker(Scheduler& scheduler, Coverage& coverage)
      : scheduler_(scheduler), coverage_(coverage) {}

  // Submits `request` to `node` with a deadline of `timeout` from now on the node's clock.
  // `on_response` runs exactly once, possibly before this call returns. Requires: the node is
  // running.
  void submit(Node& node, kv::Request request, Duration timeout, ResponseCallback on_response);
  // Runs the callback of the request that `response` belongs to. Throws InvariantViolation if that
  // request is not pending on `node`.
  void on_response(const Node& node, const replica::ClientResponse& response);
  // Completes every request that is pending on `node` with nullopt.
  void on_node_crash(const Node& node);

  // Returns the ID of the latest request. IDs increase.
  std::uint64_t last_request_id() const { return last_request_id_; }

 private:
  // A response may be this much later than the deadline, because a node batches inputs before it
  // flushes.
  static constexpr Duration deadline_slack = std::chrono::milliseconds(20);

  struct PendingRequest {
    Node* node = nullptr;
    Instant deadline;
    ResponseCallback on_response;
  };

  void check_deadline(std::uint64_t id);

  Scheduler& scheduler_;
  Coverage& coverage_;
  std::map<std::uint64_t, PendingRequest> pending_;
  std::uint64_t last_request_id_ = 0;
};

}  // namespace graftd::sim
