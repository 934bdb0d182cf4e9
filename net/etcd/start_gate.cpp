#include "net/etcd/start_gate.hpp"

#include "core/replica/base/errors.hpp"
#include "net/etcd/methods.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace graftd::etcd {

namespace {

// How late a call may end whose deadline has passed or whose client has left.
constexpr Duration expiry_interval = std::chrono::seconds(1);

}  // namespace

bool StartGate::admits(const Method& method, bool requires_leader) const {
  const AdmittedCalls needed = requires_leader ? AdmittedCalls::all : method.admitted_with;
  return context_.member_service().admitted_calls() >= needed;
}

void StartGate::hold(Call call) {
  if (const std::optional<Duration> timeout = call.method->start_timeout) {
    call.deadline = context_.authorizer().now() + *timeout;
  }
  calls_.push_back(std::move(call));
  schedule_expiry();
}

void StartGate::release_calls() {
  const Instant now = context_.authorizer().now();
  for (Call& call : std::exchange(calls_, {})) {
    if (!try_release(call, now)) {
      calls_.push_back(std::move(call));
    }
  }
}

void StartGate::schedule_expiry() {
  if (is_expiry_scheduled_ || calls_.empty()) {
    return;
  }
  is_expiry_scheduled_ = true;
  context_.options().call_at(context_.authorizer().now() + expiry_interval, [this] {
    is_expiry_scheduled_ = false;
    release_calls();
    schedule_expiry();
  });
}

// A write must not be executed long after its client has given up.
bool StartGate::try_release(const Call& call, Instant now) const {
  const auto owner = call.owner.lock();
  if (owner == nullptr) {
    return true;
  }
  const Service service = context_.member_service();
  if (service.has(ServiceState::stopping)) {
    call.on_released(
        std::unexpected(to_grpc_status(replica::unavailable_error(ServiceState::stopping))));
  } else if (now >= call.deadline || call.account->is_abandoned()) {
    const bool still_waits = !admits(*call.method, call.requires_leader);
    const ServiceState cause = still_waits ? service.admission_state() : ServiceState::recovering;
    call.on_released(std::unexpected(to_grpc_status(replica::unavailable_error(cause))));
  } else if (admits(*call.method, call.requires_leader)) {
    call.on_released({});
  } else {
    return false;
  }
  return true;
}

}  // namespace graftd::etcd
