#include "viz/sim/request_tracker.hpp"

#include "viz/sim/violation.hpp"

#include <fmt/core.h>

#include <utility>
#include <vector>

namespace graftd::sim {

void RequestTracker::submit(Node& node,
                            kv::Request request,
                            Duration timeout,
                            ResponseCallback on_response) {
  const std::uint64_t id = ++last_request_id_;
  const Instant deadline = node.now().mono + timeout;
  pending_.emplace(id, PendingRequest{&node, deadline, std::move(on_response)});
  coverage_.add(Counter::requests);
  scheduler_.at(node.to_sim_time(deadline) + deadline_slack, [this, id] { check_deadline(id); });
  node.step(replica::ClientRequest{{id}, std::move(request), deadline, ""});
}

// A response may be late if the node was paused, reads its disk, or has a slower clock. In those
// cases the check is repeated later.
void RequestTracker::check_deadline(std::uint64_t id) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) {
    return;
  }
  const PendingRequest& pending = found->second;
  if (pending.node->paused() || pending.node->is_loading()) {
    scheduler_.after(std::chrono::milliseconds(500), [this, id] { check_deadline(id); });
    return;
  }
  if (pending.node->now().mono < pending.deadline + deadline_slack / 2 ||
      scheduler_.now() < pending.node->resumed_at() + deadline_slack) {
    scheduler_.after(deadline_slack, [this, id] { check_deadline(id); });
    return;
  }
  throw InvariantViolation("each request gets a response by its deadline",
                           fmt::format("{} request {}", pending.node->id().text, id));
}

void RequestTracker::on_response(const Node& node, const replica::ClientResponse& response) {
  auto found = pending_.extract(response.id.value);
  require(!found.empty() && found.mapped().node == &node,
          "each request gets exactly one response",
          [&] { return fmt::format("{} request {}", node.id().text, response.id.value); });
  coverage_.add(Counter::responses);
  found.mapped().on_response(response.body);
}

void RequestTracker::on_node_crash(const Node& node) {
  std::vector<ResponseCallback> callbacks;
  std::erase_if(pending_, [&](auto& item) {
    if (item.second.node == &node) {
      callbacks.push_back(std::move(item.second.on_response));
      return true;
    }
    return false;
  });
  for (const ResponseCallback& callback : callbacks) {
    coverage_.add(Counter::requests_lost_in_crash);
    callback(std::nullopt);
  }
}

}  // namespace graftd::sim
