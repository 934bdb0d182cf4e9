// What people see of the links: see PeerFigures.
#include "net/peers/network_state.hpp"

#include <algorithm>

namespace graftd {

// Who is no member and has no link is forgotten, so that names which nobody has cost no memory.
std::shared_ptr<PeerTraffic> PeerNetwork::State::traffic_with(const NodeId& peer) {
  std::erase_if(traffic, [this](const auto& one) {
    return one.second.use_count() == 1 && !configuration.contains(one.first);
  });
  std::shared_ptr<PeerTraffic>& shared = traffic[peer];
  if (!shared) {
    shared = std::make_shared<PeerTraffic>();
  }
  return shared;
}

PeerFigures PeerNetwork::State::figures() const {
  PeerFigures figures{.traffic = {},
                      .turned_away = acceptor->turned_away(),
                      .queue_messages_max = limits.queue_messages_max,
                      .queue_bytes_max = limits.queue_bytes_max};
  for (const auto& [peer, bytes] : traffic) {
    if (peer != own.node && configuration.contains(peer)) {
      figures.traffic.emplace(peer, *bytes);
    }
  }
  for (const auto& [peer, link] : outbound) {
    figures.queue_messages = std::max(figures.queue_messages, link->queue().messages());
    figures.queue_bytes = std::max(figures.queue_bytes, link->queue().bytes());
  }
  return figures;
}

}  // namespace graftd
