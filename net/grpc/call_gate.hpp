#pragma once

#include "net/clients/client_budget.hpp"
#include "net/grpc/call.hpp"

#include <cstddef>
#include <memory>
#include <optional>

namespace graftd::grpc {

// An estimate of the memory of a handler and its authentication state, without what it buffers.
inline constexpr std::size_t handler_bytes = 1024;

// Takes one call through its client's budget. A call is opened, reserves memory if its message is
// large, and starts once the message is complete. If try_reserve() or try_start() returns false,
// the call waits and tries again after net::ClientAccount::retry_interval.
class CallGate {
 public:
  // `account` must outlive this object.
  explicit CallGate(net::ClientAccount& account) : account_(account) {}

  // Counts the call's stream. Returns the scarce resource if the call must be refused.
  std::optional<net::Resource> open();

  // Returns what the call holds, for the work that can outlive it. Null until open() has succeeded.
  const std::shared_ptr<CallCharges>& charges() const { return charges_; }

  // Reserves the memory for a message of up to `message_bytes` and for its copies, unless the call
  // has a reservation already.
  bool try_reserve(std::size_t message_bytes);

  bool has_reservation() const { return static_cast<bool>(reservation_); }

  // Releases a reservation that no start has used, or stops waiting for one.
  void release();

  // Starts a unary call, whose charges() then have its request. Requires: has_reservation(), unless
  // the message has at most net::small_request_bytes_max.
  bool try_start(std::size_t message_bytes);

 private:
  net::ClientAccount& account_;
  std::shared_ptr<CallCharges> charges_;
  net::Turn turn_;
  net::Charge reservation_;
};

}  // namespace graftd::grpc
