#pragma once

#include "test/sim/timeline/leader_faults.hpp"

#include <optional>
#include <string>

namespace graftd::sim {

// The statement that the title of a timeline incident makes about a leader. It is parsed from the
// text that users read instead of taken from the timeline's internal classification, so that the
// wording is tested too.
struct Claim {
  std::string subject;  // The leader that was affected; empty if the title names none.
  LeaderFaults causes;  // The claim is true if any of these occurred; empty if no cause is named.
  // The node whose higher term is given as the cause, or empty. If set, `causes` is empty.
  std::string higher_term_node;
  bool is_guess = false;        // The wording leaves the cause uncertain.
  bool leader_changed = false;  // An election followed, possibly won by the same node.
  std::string successor;        // The new leader; empty if the title names none.
};

// Parses an incident title such as "node0 stopped. node2 took over after 36 ms." Returns nullopt if
// the title matches none of the known phrases about the loss of a leader or of the quorum.
std::optional<Claim> parse_claim(const std::string& title);

}  // namespace graftd::sim
