#include "net/etcd/start_gate.hpp"

#include "net/etcd/methods.hpp"
#include "net/service/errors.hpp"

#include <chrono>
#include <utility>

namespace graftd::etcd {

namespace {

constexpr Duration stage_poll_interval = std::chrono::milliseconds(10);
// How often all calls are examined while the stage stays the same.
constexpr Duration call_scan_interval = std::chrono::seconds(1);

bool is_status(const Method& method) { return method.path == "/maintenance/status"; }

// While a member cannot become ready, operators need its member list, and the reason that Status
// gives.
StartStage required_stage(const Method& method) {
  if (method.name.starts_with("/grpc.health.")) {
    return StartStage::loading;
  }
  return is_status(method) || method.path == "/cluster/member/list" ? StartStage::loaded
                                                                    : StartStage::ready;
}

}  // namespace

bool StartGate::admits(const Method& method, bool requires_leader) const {
  const StartStage stage = context_.options().member->stage;
  return stage == StartStage::ready || (!requires_leader && stage >= required_stage(method));
}

void StartGate::hold(Call call) {
  if (is_status(*call.method)) {
    call.deadline = context_.authorizer().now() + ServiceContext::request_timeout;
  }
  calls_.push_back(std::move(call));
  if (!std::exchange(is_polling_, true)) {
    context_.authorizer().post([this] { poll(); });
  }
}

void StartGate::poll() {
  const Instant now = context_.authorizer().now();
  const StartStage stage = context_.options().member->stage;
  if (std::exchange(scanned_stage_, stage) != stage || now >= next_scan_at_) {
    next_scan_at_ = now + call_scan_interval;
    for (Call& call : std::exchange(calls_, {})) {
      if (!try_release(call, now)) {
        calls_.push_back(std::move(call));
      }
    }
  }
  is_polling_ = !calls_.empty();
  if (is_polling_) {
    context_.options().call_at(now + stage_poll_interval, [this] { poll(); });
  }
}

// A write must not be executed long after its client has given up.
bool StartGate::try_release(const Call& call, Instant now) const {
  const auto owner = call.owner.lock();
  if (owner == nullptr) {
    return true;
  }
  if (now >= call.deadline || context_.options().member->is_stopping ||
      call.account->is_abandoned()) {
    call.done(to_grpc_status(service::starting_error()));
  } else if (admits(*call.method, call.requires_leader)) {
    call.done(std::nullopt);
  } else {
    return false;
  }
  return true;
}

}  // namespace graftd::etcd
