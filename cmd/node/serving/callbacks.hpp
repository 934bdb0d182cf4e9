#pragma once

#include "net/auth/audit_log.hpp"
#include "net/auth/callbacks.hpp"
#include "net/etcd/service_context.hpp"
#include "net/http/server.hpp"
#include "net/service/request_scheduler.hpp"
#include "net/sinks/recent_events.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace graftd::node {

// Submits a request that the node makes on its own behalf, such as a leadership transfer.
using SubmitFunction = std::function<void(kv::Request, Instant deadline, auth::ResponseCallback)>;

// The functions through which the client port uses the rest of the node. ClientServer calls them on
// the event loop's thread unless noted otherwise.
struct HttpCallbacks {
  // Reads the monotonic clock. Must be thread-safe.
  std::function<Instant()> now;
  // Returns the time of the event loop's latest periodic tick, which reveals a stalled loop. Must
  // be thread-safe.
  std::function<Instant()> last_tick;
  service::StartFunction start_request;
  // Handles a fault injection request to /chaos. Empty if the node was started without -chaos.
  std::function<void(http::Request, http::Responder)> chaos;
  // Responds with the node's Prometheus metrics.
  std::function<void(http::Responder)> metrics;
  // Writes a record to the audit log. Must be thread-safe.
  std::function<void(const auth::AuditRecord&)> audit{};
  // The node's numeric ID and its Service.
  std::shared_ptr<etcd::LocalMemberState> member = std::make_shared<etcd::LocalMemberState>();
  // Returns the approximate size of the response to a request, without executing it.
  std::function<std::uint64_t(const kv::Request&)> estimate_response_bytes{};
  std::function<std::size_t()> longest_key_bytes = [] { return 0; };
  // Passes a request from the router's thread to the RequestScheduler. ClientWorker provides it.
  auth::SendFunction send_to_replica{};
  // A timer on the router's thread. ClientWorker provides it.
  service::CallAtFunction call_at{};
  // Returns the latest health report as a JSON object, with or without the names of clients and
  // keys, or an empty string. Must be thread-safe.
  std::function<std::string(bool with_names)> health = [](bool) { return std::string(); };
  const sinks::RecentEvents* recent_events = nullptr;  // Must outlive the server.
  etcd::FaultGate* fault_gate = nullptr;               // Likewise. Null without -chaos.
  service::TraceFunction trace{};  // Empty unless the node records the full trace.
};

}  // namespace graftd::node
