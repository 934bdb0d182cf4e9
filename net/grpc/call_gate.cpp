#include "net/grpc/call_gate.hpp"

#include "net/clients/request_cost.hpp"

#include <utility>

namespace graftd::grpc {

using http2::Wait;

namespace {

// Returns true if a large call may start although memory is scarce. Its response may take more
// memory than its buffer releases.
bool may_run_alone(net::ClientBudget& budget, std::size_t message_bytes) {
  if (budget.stats().used.request_bytes >= message_bytes) {
    return false;
  }
  return !budget.is_nearly_full() || !budget.has_much_unsent_output();
}

}  // namespace

bool CallGate::try_reserve(http2::Connection& connection, std::int32_t id, std::size_t bytes) {
  net::ClientAccount& account = *connection.client().account();
  const bool is_throttled = connection.client().is_throttled();
  const bool is_next = connection.waiting().is_next(Wait::buffer, id);
  const bool has_room =
      reserved_bytes_ == 0 ||
      (!is_throttled && reserved_bytes_ + bytes <= account.shares().reserved_bytes);
  if (!is_next || !has_room || !account.can_allocate(bytes)) {
    connection.waiting().add(Wait::buffer, id);
    if (is_next && (has_room || is_throttled)) {
      connection.schedule_retry();
    }
    return false;
  }
  connection.waiting().remove(Wait::buffer, id);
  reserved_bytes_ += bytes;
  return true;
}

// The last call that starts may exceed the share, so a request of any size can run.
std::size_t CallGate::try_start(http2::Connection& connection,
                                std::int32_t id,
                                std::size_t message_bytes,
                                CallCharges& charges) {
  net::ClientAccount& account = *connection.client().account();
  const net::ConnectionShares& shares = account.shares();
  const bool is_large = message_bytes > net::small_request_bytes_max;
  const bool has_room =
      call_bytes_ <= (is_large ? shares.large_call_bytes : shares.small_call_bytes);
  const Wait queue = is_large ? Wait::large_message : Wait::small_message;
  http2::WaitQueues& waiting = connection.waiting();
  if (!waiting.is_next(queue, id) || !has_room || connection.has_too_much_unsent_output()) {
    waiting.add(queue, id);
    return 0;
  }
  if (!try_charge(account, message_bytes, charges)) {
    waiting.add(queue, id);
    connection.schedule_retry();
    return 0;
  }
  waiting.remove(queue, id);
  const std::size_t call_bytes =
      net::request_overhead_bytes_max + net::request_copies_max * message_bytes;
  call_bytes_ += call_bytes;
  return call_bytes;
}

// Only starting a call releases the buffer of its request. A small call therefore needs no free
// memory if its connection has no active calls, and a large one if the server has next to none.
bool CallGate::try_charge(net::ClientAccount& account,
                          std::size_t message_bytes,
                          CallCharges& charges) const {
  if (call_bytes_ > 0 && (account.holds_too_much_memory() ||
                          (message_bytes > handler_bytes &&
                           !account.can_allocate(net::request_copies_max * message_bytes)))) {
    return false;
  }
  const bool is_large = message_bytes > net::small_request_bytes_max;
  const bool lacks_memory =
      is_large && !account.can_allocate(net::request_copies_max * message_bytes);
  if (lacks_memory && !may_run_alone(account.budget(), message_bytes)) {
    return false;
  }
  net::Charge request = account.try_charge(net::Resource::requests);
  if (!request) {
    return false;
  }
  charges.request_bytes = account.try_charge(net::Resource::request_bytes, message_bytes);
  if (!charges.request_bytes) {
    return false;
  }
  charges.request = std::move(request);
  if (message_bytes > handler_bytes) {
    const bool may_wait = is_large && !lacks_memory;  // A lone call finds its lane empty.
    const std::size_t copies = may_wait ? net::request_copies_max : net::started_request_copies;
    charges.request_memory = account.charge(net::Resource::memory, copies * message_bytes);
  }
  return true;
}

}  // namespace graftd::grpc
