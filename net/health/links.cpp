#include "net/health/links.hpp"

#include "net/health/thresholds.hpp"

#include <algorithm>
#include <utility>

namespace graftd::health {
namespace {

// After this much silence, at least one probe is missing.
constexpr std::int64_t missed_probe_us = 2'000'000;

bool receives_from(const MemberReport& report, const PeerMetrics& peer) {
  return !peer.lost && std::min(peer.silent_us, report.running_us) < missed_probe_us;
}

}  // namespace

InjectedEffect injected_effect(const MemberReport& sender, const MemberReport& receiver) {
  InjectedEffect effect;
  const auto add = [&](const InjectedFault& fault) {
    if (fault.rpc.empty()) {
      effect.delay_us += fault.delay_us;
      effect.is_blocked = effect.is_blocked || fault.is_partition();
    }
  };
  for (const InjectedFault& fault : sender.faults) {
    if (fault.is_outgoing && fault.affects(receiver.id)) {
      add(fault);
    }
  }
  for (const InjectedFault& fault : receiver.faults) {
    if (fault.is_incoming && fault.affects(sender.id)) {
      add(fault);
    }
  }
  return effect;
}

// An election takes two round trips, during which no other voter should time out.
std::int64_t round_trip_limit_us(const MemberReport& report) {
  return report.election_timeout_us / 2;
}

bool reaches(const MemberReport& report, const PeerMetrics& peer) {
  return receives_from(report, peer) && peer.rtt_us.has_value();
}

bool is_cut_off(const MemberReport& report) {
  return !report.peers.empty() && std::ranges::none_of(report.peers, [&](const PeerMetrics& peer) {
    return reaches(report, peer);
  });
}

bool is_disrupted_by_faults(const MemberReport& a, const MemberReport& b) {
  std::int64_t round_trip_us = 0;
  std::int64_t loss_percent = 0;
  for (const auto& [report, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    for (const InjectedFault& fault : report->faults) {
      if (!fault.has_ended && fault.affects(other->id)) {
        round_trip_us += fault.round_trip_us();
        loss_percent += fault.loss_percent;
      }
    }
  }
  return round_trip_us >= std::min(round_trip_limit_us(a), round_trip_limit_us(b)) ||
         loss_percent >= threshold::disruptive_loss_percent;
}

bool is_link_sound(const MemberReport& a, const MemberReport& b) {
  const bool has_been_probed = std::min(a.running_us, b.running_us) >= threshold::silence_us;
  const std::int64_t limit_us = std::min(round_trip_limit_us(a), round_trip_limit_us(b));
  std::int64_t measured_us = limit_us;
  for (const auto& [report, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    const PeerMetrics* peer = report->find_peer(other->id);
    if (peer == nullptr || !receives_from(*report, *peer) || (has_been_probed && !peer->rtt_us) ||
        peer->lossy_seconds >= threshold::lossy_seconds ||
        peer->black_holes >= threshold::black_holes) {
      return false;
    }
    measured_us = std::min(measured_us, peer->rtt_us.value_or(0));
  }
  return measured_us < limit_us && !is_disrupted_by_faults(a, b);
}

}  // namespace graftd::health
