#include "net/grpc/call_gate.hpp"

#include "core/base/ensure.hpp"
#include "net/clients/request_cost.hpp"

#include <algorithm>
#include <utility>

namespace graftd::grpc {

std::expected<void, net::Resource> CallGate::try_open() {
  if (!account_.can_allocate(handler_bytes)) {
    return std::unexpected(net::Resource::memory);
  }
  net::Charge stream = account_.try_charge(net::Resource::streams);
  if (!stream) {
    return std::unexpected(net::Resource::streams);
  }
  charges_ = std::make_shared<CallCharges>();
  charges_->stream = std::move(stream);
  return {};
}

bool CallGate::try_reserve_upload(std::size_t bytes) {
  ensure(!upload_, "a call receives one message at a time");
  upload_ = account_.try_reserve(net::MemoryUse::upload, bytes, upload_turn_);
  if (!upload_) {
    return false;
  }
  stop_waiting();
  return true;
}

// Only starting a small call releases its buffer, so it needs no free memory if its connection has
// no other request in progress.
bool CallGate::try_start(std::size_t message_bytes) {
  const bool is_large = message_bytes > net::small_request_bytes_max;
  if (!is_large && account_.has_requests() && !account_.can_allocate(message_bytes)) {
    return false;
  }
  net::Charge request = account_.try_charge(net::Resource::requests);
  if (!request) {
    return false;
  }
  // A message that exceeds the whole limit runs alone.
  const std::size_t bytes_max = account_.budget().options().limits.request_bytes;
  net::Charge request_bytes =
      account_.try_charge(net::Resource::request_bytes, std::min(message_bytes, bytes_max));
  if (!request_bytes) {
    return false;
  }
  if (is_large) {
    charges_->request_memory = account_.try_reserve(
        net::MemoryUse::request, net::request_copies_max * message_bytes, start_turn_);
    if (!charges_->request_memory) {
      return false;
    }
    stop_waiting();
  } else if (message_bytes > handler_bytes) {
    charges_->request_memory =
        account_.charge(net::Resource::memory, net::started_request_copies * message_bytes);
  }
  charges_->request = std::move(request);
  charges_->request_bytes = std::move(request_bytes);
  return true;
}

void CallGate::stop_waiting() {
  upload_turn_.reset();
  start_turn_.reset();
}

}  // namespace graftd::grpc
