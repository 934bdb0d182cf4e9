#pragma once

#include "core/base/types.hpp"
#include "net/clients/client_budget.hpp"
#include "net/clients/output_parts.hpp"
#include "net/clients/peer_identity.hpp"
#include "net/clients/request_meter.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

// The interface between the gRPC transport and the services that implement RPCs.

namespace graftd::grpc {

// The gRPC status codes that graftd uses, with their wire values (grpc.io, "Status codes and their
// use in gRPC").
enum class StatusCode : std::uint8_t {
  ok = 0,
  canceled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

// The final result of an RPC, sent to the client as grpc-status and grpc-message.
struct Status {
  StatusCode code = StatusCode::ok;
  std::string message;
  bool operator==(const Status&) const = default;
};

// A piece of a message that is produced as the client receives it. A call must send all pieces of
// the message in a row, or end with an error.
struct MessagePiece {
  std::string bytes;
  std::uint64_t message_bytes = 0;  // In the first piece, the size of the whole message; then 0.
  bool is_last = false;
};

// The next output of a call: a serialized response message, whole or in shared parts; a piece of
// one; or the status that ends the call.
using Output = std::variant<std::string, net::OutputParts, MessagePiece, Status>;
// Receives the output that Call::pull() requested. Must be called on the connection's thread.
using OutputCallback = std::function<void(Output)>;

// The interface between a connection and the handler of one RPC. The connection treats messages as
// opaque bytes.
//
// The connection owns the handler and releases it when the stream closes, which is also how the
// handler learns of cancellation. The connection uses the handler only on its own thread.
class Call {
 public:
  virtual ~Call() = default;

  // Returns true if the call can receive a request message now. Otherwise the connection leaves the
  // input unparsed and grants no flow control credit for it, until the call runs the callback from
  // on_accepting_messages().
  virtual bool accepts_messages() const { return true; }

  // Sets the callback that the call runs whenever accepts_messages() has become true.
  virtual void on_accepting_messages(const std::function<void()>& /*callback*/) {}

  // Receives a request message. `bytes` is valid only during this call.
  virtual void on_message(std::string_view bytes) = 0;

  // Called when the client of a streaming call has sent its last message.
  virtual void on_half_close() {}

  // Called when the server begins a graceful shutdown. A call that could last indefinitely must end
  // with an error; any other may continue until the server closes the connection.
  virtual void on_shutdown() {}

  // Requests the next output. The handler calls `callback` at most once, immediately or later, and
  // may do so before its first message. The connection pulls again only after it has sent the
  // previous message or piece, so at most one per call waits in the connection for a slow client.
  virtual void pull(OutputCallback callback) = 0;
};

// What one RPC holds of its client's account. The connection fills it in. A handler gives a
// reference to all work that can outlive it, so that a client gains nothing by canceling calls
// (CVE-2023-44487), making the server reset them (CVE-2025-8671) or reconnecting.
struct CallCharges {
  net::Charge stream;
  // These are held from the start of a unary call until its handler produces output.
  net::Charge request;
  net::Charge request_bytes;
  net::Charge request_memory;
};

// The method and request metadata of an RPC, and the identity of its client.
struct CallMetadata {
  std::string method;               // For example, "/etcdserverpb.KV/Put".
  std::optional<Duration> timeout;  // From grpc-timeout; nullopt if absent or malformed.
  // True if the client sent etcd's "hasleader: true", which asks the member to fail the call while
  // it has no leader.
  bool requires_leader = false;
  // The value of the "authorization" metadata, or of etcd's "token". Empty if absent. Not verified.
  std::string authorization{};
  // The client's "ip:port".
  std::string remote{};
  // The identity in the verified TLS client certificate, or null if the client presented none.
  std::shared_ptr<const net::PeerIdentity> peer_identity{};
  // The resources of the client's connection; never null.
  std::shared_ptr<net::ClientAccount> account{};
  std::shared_ptr<const CallCharges> charges{};  // Never null.
  // The first 8 bytes of etcd's "client-api-version" metadata, such as "3.6". Empty if absent.
  std::string client_api_version{};
  std::shared_ptr<net::RequestMeter> meter{};  // Never null.
  bool is_from_gateway = false;  // A grpc-gateway proxy has made the call for an HTTP client.
};

struct MethodCounters;

// The handler that a CallFactory has created for an RPC, and how the connection schedules it.
struct AcceptedCall {
  std::shared_ptr<Call> call;
  // True if the call may receive or send several messages, or may block indefinitely. Such a call
  // starts immediately and does not count as a request in progress. Other calls receive
  // exactly one message.
  bool is_streaming = false;
  // True if the method needs no credentials. Its messages are limited to
  // Limits::anonymous_message_bytes_max.
  bool is_public = false;
  // Optional. The connection counts the call here (call_stats.hpp).
  std::shared_ptr<MethodCounters> counters{};
};

// Creates the handler for a new RPC, or returns the status with which to reject the RPC, such as
// `unimplemented` for an unknown method. Called on the connection's thread when the request headers
// have arrived.
using CallFactory =
    std::function<std::expected<AcceptedCall, Status>(const CallMetadata& metadata)>;

}  // namespace graftd::grpc
