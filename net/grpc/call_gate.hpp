#pragma once

#include "net/grpc/call.hpp"
#include "net/http2/connection.hpp"

#include <cstddef>
#include <cstdint>

namespace graftd::grpc {

// An estimate of the memory of a handler and its authentication state, without what it buffers.
inline constexpr std::size_t handler_bytes = 1024;

// Keeps the calls of one connection within the budget and within its net::ConnectionShares. A call
// that is refused waits in the connection's WaitQueues, and tries again when it is resumed.
class CallGate {
 public:
  // Reserves room for a message of `bytes` on the stream `id`. Returns false if it has to wait.
  bool try_reserve(http2::Connection& connection, std::int32_t id, std::size_t bytes);

  void release_reservation(std::size_t bytes) { reserved_bytes_ -= bytes; }

  // Starts the unary call on the stream `id` and adds its request to `charges`. Returns the most
  // memory that the call may need, in bytes, or 0 if it has to wait.
  std::size_t try_start(http2::Connection& connection,
                        std::int32_t id,
                        std::size_t message_bytes,
                        CallCharges& charges);

  // Ends the call for which try_start() returned `call_bytes`.
  void end_call(std::size_t call_bytes) { call_bytes_ -= call_bytes; }

 private:
  bool try_charge(net::ClientAccount& account,
                  std::size_t message_bytes,
                  CallCharges& charges) const;

  std::size_t reserved_bytes_ = 0;
  std::size_t call_bytes_ = 0;  // Of all active calls.
};

}  // namespace graftd::grpc
