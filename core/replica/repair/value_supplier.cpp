#include "core/replica/repair/value_supplier.hpp"

#include <algorithm>

namespace graftd::replica {

void ValueSupplier::on_request(StepContext& ctx, const NodeId& peer, const WantedValues& wanted) {
  constexpr int requests_per_peer_max = 4;
  if (!raft_.state().configuration().contains(peer) || !state_.is_loaded() ||
      !state_.store().memory_damage().empty() ||
      std::ranges::count(requests_, peer, &Request::peer) >= requests_per_peer_max) {
    return;
  }
  const auto load = std::make_shared<kv::ValueLoad>();
  std::size_t bytes = 0;
  for (const kv::ValueName& name : wanted.names) {
    if (bytes >= kv::load_batch_bytes) {
      break;
    }
    const kv::Value* found = kv::find_value(state_.store(), name);
    load->values.push_back(found != nullptr ? *found : kv::Value());
    bytes += load->values.back().size();
  }
  requests_.push_back({peer, wanted.id, load});
  ctx.out.loads.push_back(load);
}

bool ValueSupplier::on_load_ended(StepContext& ctx, const kv::SharedValueLoad& load) {
  const auto request = std::ranges::find(requests_, load, &Request::load);
  if (request == requests_.end()) {
    return false;
  }
  SuppliedValues supplied{.id = request->id, .applied = state_.index()};
  for (const kv::Value& value : load->values) {
    supplied.values.push_back(value.is_loaded() ? value.bytes() : SharedBytes());
  }
  raft_.send_message(ctx, request->peer, raft::ValueReply{encode_values(supplied)});
  requests_.erase(request);
  return true;
}

}  // namespace graftd::replica
