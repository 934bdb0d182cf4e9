#pragma once

#include "core/kv/request.hpp"
#include "core/replica/base/client_response.hpp"
#include "net/clients/client_budget.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace graftd::auth {

// Why a request is made, which affects how it is scheduled under load.
enum class RequestPurpose : std::uint8_t {
  ordinary,
  next_page,    // Continues a read at its pinned revision.
  urgent_page,  // The same for a read that holds memory until it ends, and so cannot wait for more.
  cleanup,      // Undoes an earlier request, and is executed even if the connection has closed.
};

// How the keys and values of a response are sent, which determines the memory that they take.
enum class ResponseEncoding : std::uint8_t {
  binary,
  json,  // In base64 or with escapes, which at most doubles their size.
};

// Metadata that accompanies a client's request to the replica, for tracing, latency metrics,
// scheduling and authorization.
struct RequestOrigin {
  std::string op_id;      // The client's trace ID (X-Graftd-Trace); may be empty.
  Instant received_at{};  // When the first byte arrived; 0 means now.
  // The client's connection; null for a request that the node makes on its own behalf.
  std::shared_ptr<net::ClientAccount> account{};
  RequestPurpose purpose = RequestPurpose::ordinary;
  // How long the client itself waits. Until then, the time that the request spends in a queue that
  // advances, or in the slices of a read, does not count toward its deadline.
  Instant client_deadline{};
  // Expires when the client cancels its call. nullopt if the client can only disconnect.
  std::optional<std::weak_ptr<const void>> call{};
  // Set by AuthContext when it allows the request. Lets the replica reject the request if the users
  // and roles have changed since then.
  std::optional<kv::AuthGuard> guard{};
  SharedAuthor author{};  // Set by AuthContext if the request may change keys.
  ResponseEncoding encoding = ResponseEncoding::binary;
  bool uses_etcd_api = false;
  net::SharedClientName client{};  // Set by AuthContext.
};

// Receives the response to a replica request, which may be an error. Called once per request.
using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

// Passes a request on toward the replica. The last argument receives the response.
using SendFunction =
    std::function<void(kv::Request&&, Instant deadline, RequestOrigin&&, ResponseCallback&&)>;

// The outcome of an authentication or authorization step. It is true if the step has succeeded, and
// otherwise holds the error for the client.
using AuthOutcome = std::expected<void, kv::Error>;
// Receives the outcome of an asynchronous auth step.
using OutcomeCallback = std::function<void(const AuthOutcome&)>;

// Returns the error for a step that was dropped, because too many others are waiting.
inline kv::Error too_many_attempts_error() {
  return kv::error_with_advice(
      kv::ErrorCode::busy, "too many authentication attempts are pending", "try again later");
}

// The functions through which an Authorizer reaches the clocks, the replica and its own thread.
struct Callbacks {
  std::function<Instant()> now;           // The monotonic clock, for deadlines.
  std::function<WallInstant()> wall_now;  // The wall clock, for token expiry.
  // Passes a request to the replica. The response callback must run later, on the Authorizer's
  // thread.
  SendFunction send_to_replica;
  // Schedules a task on the Authorizer's thread. Must be callable from any thread.
  std::function<void(std::function<void()>)> post;
};

}  // namespace graftd::auth
