#pragma once

#include "net/health/member_report.hpp"

#include <cstdint>

// What the health reports show about the link between two members.

namespace graftd::health {

// The combined effect of injected faults on the messages in one direction.
struct InjectedEffect {
  std::int64_t delay_us = 0;
  bool is_blocked = false;
};

// Returns how the faults of both members affect the probes from `sender` to `receiver`. It includes
// faults that have just ended, because the measurements still show those.
InjectedEffect injected_effect(const MemberReport& sender, const MemberReport& receiver);

// Returns the round-trip time from which the member's timeouts make elections unreliable.
std::int64_t round_trip_limit_us(const MemberReport& report);

// Returns true if the member that made `report` exchanges messages with `peer`, however slowly.
bool reaches(const MemberReport& report, const PeerMetrics& peer);

// Returns true if the member has peers, and reaches none of them.
bool is_cut_off(const MemberReport& report);

// Returns true if the active injected faults alone make the link unsound.
bool is_disrupted_by_faults(const MemberReport& a, const MemberReport& b);

// Returns true if either member could win the other's vote and then replicate to it.
bool is_link_sound(const MemberReport& a, const MemberReport& b);

}  // namespace graftd::health
