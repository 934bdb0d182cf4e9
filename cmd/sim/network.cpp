#include "cmd/sim/network.hpp"

#include <algorithm>
#include <utility>

namespace graftd::sim {

Network::Network(std::size_t servers,
                 const NetworkPlan& plan,
                 Scheduler& scheduler,
                 Rng& rng,
                 std::function<void(const Packet&)> deliver)
    : servers_(servers),
      plan_(plan),
      conditions_(plan),
      scheduler_(scheduler),
      rng_(rng),
      deliver_(std::move(deliver)),
      links_(servers * servers) {}

void Network::stop_faults() {
  plan_.loss_ppm = 0;
  plan_.duplicate_ppm = 0;
  plan_.late_ppm = 0;
  conditions_ = plan_;
}

void Network::send(Packet packet) {
  ++stats_.sent;
  if (rng_.chance(conditions_.loss_ppm)) {
    ++stats_.lost;
    return;
  }
  if (rng_.chance(conditions_.duplicate_ppm)) {
    ++stats_.duplicated;
    deliver_later(packet);
  }
  deliver_later(std::move(packet));
}

void Network::deliver_later(Packet packet) {
  const Duration delay = random_delay(link_between(packet.from, packet.to));
  scheduler_.after(delay, [this, packet = std::move(packet)] {
    if (link_between(packet.from, packet.to).cuts > 0) {
      ++stats_.partitioned;
      return;
    }
    deliver_(packet);
  });
}

Duration Network::random_delay(Link& link) {
  if (rng_.chance(conditions_.late_ppm)) {
    ++stats_.delayed;
    return rng_.duration(conditions_.delay_min, conditions_.late_delay_max);
  }
  const Duration delay = rng_.duration(conditions_.delay_min, conditions_.delay_max);
  if (!conditions_.in_order) {
    return delay;
  }
  link.last_arrival = std::max(link.last_arrival, scheduler_.now() + delay);
  return link.last_arrival - scheduler_.now();
}

}  // namespace graftd::sim
