#include "viz/raft/scenarios/network.hpp"

#include <algorithm>

namespace graftd::scenarios {

void Network::send(Packet packet) {
  packet.number = ++last_number_;
  observer_.on_send(packet);
  if (is_cut(packet)) {
    observer_.on_loss(packet, Loss::link_cut);
  } else {
    in_flight_.push_back(std::move(packet));
  }
}

std::list<Packet> Network::extract(const std::function<bool(const Packet&)>& is_selected) {
  std::list<Packet> extracted;
  for (auto packet = in_flight_.begin(); packet != in_flight_.end();) {
    const auto next = std::next(packet);
    if (is_selected(*packet)) {
      extracted.splice(extracted.end(), in_flight_, packet);
    }
    packet = next;
  }
  return extracted;
}

Packet Network::extract_one(std::uint64_t number) {
  const auto found = std::ranges::find(in_flight_, number, &Packet::number);
  Packet packet = std::move(*found);
  in_flight_.erase(found);
  return packet;
}

Packet Network::extract_oldest() { return extract_one(in_flight_.front().number); }

void Network::clear() {
  in_flight_.clear();
  cuts_.clear();
}

void Network::cut(const NodeId& a, const NodeId& b) {
  if (cuts_.insert(std::minmax(a, b)).second) {
    observer_.on_cut(a, b);
  }
  for (const Packet& packet : extract([this](const Packet& each) { return is_cut(each); })) {
    observer_.on_loss(packet, Loss::link_cut);
  }
}

void Network::heal(const NodeId& a, const NodeId& b) {
  if (cuts_.erase(std::minmax(a, b)) > 0) {
    observer_.on_heal(a, b);
  }
}

bool Network::is_cut(const Packet& packet) const {
  return cuts_.contains(std::minmax(packet.message.from, packet.message.to));
}

}  // namespace graftd::scenarios
