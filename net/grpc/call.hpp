#pragma once

#include "core/types.hpp"
#include "net/peer_identity.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace graftd::grpc {

// How a call ends (grpc.io, "Status codes and their use in gRPC").
enum class StatusCode : std::uint8_t {
  ok = 0,
  unknown = 2,
  invalid_argument = 3,
  not_found = 5,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  out_of_range = 11,
  unimplemented = 12,
  unavailable = 14,
  unauthenticated = 16,
};

struct Status {
  StatusCode code = StatusCode::ok;
  std::string message;
  bool operator==(const Status&) const = default;
};

// The next output of a call: a serialized response message, or the status that ends the call.
using Output = std::variant<std::string, Status>;
using OutputCallback = std::function<void(Output)>;

// The interface between a connection and the handler of one RPC. The connection treats messages as
// opaque bytes.
//
// The connection owns the handler and releases it when the stream closes, which is also how the
// handler learns of cancellation. The connection uses the handler only on its own thread.
class Call {
 public:
  virtual ~Call() = default;

  // Receives a request message. `bytes` is valid only during this call.
  virtual void on_message(std::string_view bytes) = 0;

  // Called when the client of a streaming call has sent its last message.
  virtual void on_half_close() {}

  // Requests the next output. The handler calls `callback` at most once, immediately or later. The
  // connection pulls again only after it has sent the previous message, so at most one message per
  // call waits in the connection for a slow client.
  virtual void pull(OutputCallback callback) = 0;
};

struct CallMetadata {
  std::string method;               // "/etcdserverpb.KV/Put"
  std::optional<Duration> timeout;  // that the client set itself
  bool requires_leader = false;     // etcd's metadata "hasleader: true"
  std::string authorization{};      // or "token", as etcd calls it
  // Of the connection.
  std::string remote{};
  std::shared_ptr<const net::PeerIdentity> peer_identity{};
};

struct AcceptedCall {
  std::shared_ptr<Call> call;
  // May hear, or be answered by, more than one message, or take any time: others do not wait for
  // it.
  bool is_streaming = false;
};

// Nobody answers such a method: then its end.
using CallFactory = std::function<std::variant<AcceptedCall, Status>(const CallMetadata& metadata)>;

}  // namespace graftd::grpc
