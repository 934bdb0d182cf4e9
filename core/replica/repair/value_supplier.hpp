#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/payloads.hpp"

#include <vector>

namespace graftd::replica {

// Responds to the ValueFetcher of another member. It does so in any role and condition, because the
// receiver verifies each value.
class ValueSupplier {
 public:
  // The references must outlive this object.
  ValueSupplier(raft::Raft& raft, const AppliedState& state) : raft_(raft), state_(state) {}

  // Starts to load the values. Ignores a server that is no member, or has too many requests open.
  void on_request(StepContext& ctx, const NodeId& peer, const WantedValues& wanted);

  // Sends the values that could be loaded. Returns false if `load` belongs to another component.
  bool on_load_ended(StepContext& ctx, const kv::SharedValueLoad& load);

 private:
  struct Request {
    NodeId peer;
    std::uint64_t id = 0;
    kv::SharedValueLoad load;
  };

  raft::Raft& raft_;
  const AppliedState& state_;
  std::vector<Request> requests_;
};

}  // namespace graftd::replica
