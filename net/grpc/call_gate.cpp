#include "net/grpc/call_gate.hpp"

#include "core/ensure.hpp"
#include "net/clients/request_cost.hpp"

#include <algorithm>
#include <utility>

namespace graftd::grpc {

std::optional<net::Resource> CallGate::open() {
  if (!account_.can_allocate(handler_bytes)) {
    return net::Resource::memory;
  }
  net::Charge stream = account_.try_charge(net::Resource::streams);
  if (!stream) {
    return net::Resource::streams;
  }
  charges_ = std::make_shared<CallCharges>();
  charges_->stream = std::move(stream);
  return std::nullopt;
}

bool CallGate::try_reserve(std::size_t message_bytes) {
  if (!reservation_) {
    reservation_ = account_.try_reserve(
        net::MemoryUse::request, net::request_copies_max * message_bytes, turn_);
  }
  if (reservation_) {
    turn_.reset();
  }
  return has_reservation();
}

void CallGate::release() {
  turn_.reset();
  reservation_.reset();
}

// Only starting a small call releases its buffer, so it needs no free memory if its connection has
// no other request in progress.
bool CallGate::try_start(std::size_t message_bytes) {
  ensure(has_reservation() || message_bytes <= net::small_request_bytes_max,
         "a large call has reserved its memory");
  if (!has_reservation() && account_.has_requests() && !account_.can_allocate(message_bytes)) {
    return false;
  }
  net::Charge request = account_.try_charge(net::Resource::requests);
  if (!request) {
    return false;
  }
  // A message that exceeds the whole limit runs alone.
  const std::size_t bytes_max = account_.budget().options().limits.request_bytes;
  charges_->request_bytes =
      account_.try_charge(net::Resource::request_bytes, std::min(message_bytes, bytes_max));
  if (!charges_->request_bytes) {
    return false;
  }
  charges_->request = std::move(request);
  if (has_reservation()) {
    reservation_.resize(net::request_copies_max * message_bytes);
    charges_->request_memory = std::move(reservation_);
  } else if (message_bytes > handler_bytes) {
    charges_->request_memory =
        account_.charge(net::Resource::memory, net::started_request_copies * message_bytes);
  }
  return true;
}

}  // namespace graftd::grpc
