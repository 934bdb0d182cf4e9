#pragma once

#include "net/clients/client_budget.hpp"
#include "net/grpc/call.hpp"

#include <cstddef>
#include <expected>
#include <memory>

namespace graftd::grpc {

// An estimate of the memory of a handler and its authentication state, without what it buffers.
inline constexpr std::size_t handler_bytes = 1024;

// Takes one call through its client's budget. A call is opened, reserves a buffer if its message
// exceeds the first flow control window, and starts once the message is complete. The copies of a
// request are reserved only then, so a slow upload holds no more than its own size. If
// try_reserve_upload() or try_start() returns false, the call waits and tries again after
// net::ClientAccount::retry_interval.
class CallGate {
 public:
  // `account` must outlive this object.
  explicit CallGate(net::ClientAccount& account) : account_(account) {}

  // Counts the call's stream. Fails with the scarce resource if the call must be refused.
  std::expected<void, net::Resource> try_open();

  // Returns what the call holds, for the work that can outlive it. Null until try_open() succeeds.
  const std::shared_ptr<CallCharges>& charges() const { return charges_; }

  // Reserves a buffer of `bytes` for the next message. Requires: upload_bytes() is 0.
  bool try_reserve_upload(std::size_t bytes);

  // Returns the size of the reserved buffer, or 0 if there is none.
  std::size_t upload_bytes() const { return upload_.amount(); }

  void release_upload() { upload_.reset(); }

  // Starts a unary call, whose charges() then have its request.
  bool try_start(std::size_t message_bytes);

  // Gives up the call's place among those that wait for memory, if it has one.
  void stop_waiting();

 private:
  net::ClientAccount& account_;
  std::shared_ptr<CallCharges> charges_;
  net::Charge upload_;
  net::Turn upload_turn_;
  net::Turn start_turn_;
};

}  // namespace graftd::grpc
