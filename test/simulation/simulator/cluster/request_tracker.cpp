#include "test/simulation/simulator/cluster/request_tracker.hpp"

#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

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
  observer_.on_request(id);
  node.step(replica::ClientRequest{{id}, std::move(request), deadline, ""});
}

void RequestTracker::on_response(const Node& node, const replica::ClientResponse& response) {
  auto found = pending_.extract(response.id.value);
  require(!found.empty() && found.mapped().node == &node,
          "each request gets exactly one response",
          [&] { return fmt::format("{} request {}", node.id().text, response.id.value); });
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
    callback(std::nullopt);
  }
}

}  // namespace graftd::sim
