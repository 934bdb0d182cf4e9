#pragma once

#include "net/etcd/service_context.hpp"

#include <expected>
#include <functional>
#include <memory>
#include <vector>

namespace graftd::etcd {

// Holds the calls of one thread until the starting member can serve them. etcd serves no connection
// until then, so its clients expect no error, and "no leader" would end their watches for good.
//
// A call waits before its request is parsed, while its transport charges it to the client budget.
class StartGate {
 public:
  struct Call {
    const Method* method = nullptr;
    bool requires_leader = false;
    Instant deadline = Instant::max();
    std::shared_ptr<net::ClientAccount> account;
    std::weak_ptr<const void> owner;  // The call is dropped once this has expired.
    // Receives success if the call may begin, or else the status with which it must fail.
    std::function<void(const std::expected<void, grpc::Status>&)> on_released;
  };

  // `context` must outlive every call of this object, and its timer.
  explicit StartGate(ServiceContext& context) : context_(context) {}

  // Returns true if a call of `method` need not wait.
  bool admits(const Method& method, bool requires_leader) const;
  // Holds `call` until it is admitted, its deadline passes, its client leaves or the member stops.
  void hold(Call call);

  // Lets the calls begin that the member now admits, and fails those that may wait no longer.
  void release_calls();

 private:
  void schedule_expiry();
  // Returns true if `call` no longer waits.
  bool try_release(const Call& call, Instant now) const;

  ServiceContext& context_;
  std::vector<Call> calls_;
  bool is_expiry_scheduled_ = false;
};

}  // namespace graftd::etcd
