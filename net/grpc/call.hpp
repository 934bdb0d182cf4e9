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

namespace graftd {

// How a call ends (grpc.io, "Status codes and their use in gRPC").
enum class GrpcCode : std::uint8_t {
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

struct GrpcStatus {
  GrpcCode code = GrpcCode::ok;
  std::string message;
  bool operator==(const GrpcStatus&) const = default;
};

// What comes next of an answer: a message, or its end.
using GrpcNext = std::variant<std::string, GrpcStatus>;
using GrpcTake = std::function<void(GrpcNext)>;

// One call of a client. Messages are protobuf's bytes: what they mean is up to who answers. When
// the client has gone, the call is destroyed, and nothing is taken any more.
class GrpcCall {
 public:
  virtual ~GrpcCall() = default;

  // A message of the client.
  virtual void hear(std::string_view message) = 0;

  // There will be no other.
  virtual void hear_end() {}

  // The client has taken all there was: the next is to be given to `take`, once, now or when it is
  // there. So a client that reads nothing has one message waiting for it, and no more.
  virtual void next(GrpcTake take) = 0;
};

struct GrpcHead {
  std::string method;               // "/etcdserverpb.KV/Put"
  std::optional<Duration> timeout;  // that the client set itself
  bool requires_leader = false;     // etcd's metadata "hasleader: true"
  std::string authorization{};      // or "token", as etcd calls it
  // Of the connection.
  std::string remote{};
  std::shared_ptr<const Certified> certified{};
};

struct GrpcAnswerer {
  std::unique_ptr<GrpcCall> call;
  // May hear, or be answered by, more than one message, or take any time: others do not wait for
  // it.
  bool streams = false;
};

// Nobody answers such a method: then its end.
using GrpcOpen = std::function<std::variant<GrpcAnswerer, GrpcStatus>(const GrpcHead& head)>;

}  // namespace graftd
