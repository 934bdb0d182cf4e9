#pragma once

#include "test/sim/timeline/leader_faults.hpp"

#include <optional>
#include <string>

namespace graftd::sim {

// What an incident says of a leader, read out of its headline: by the words that people see, and
// not by what the program calls them.
struct Claim {
  std::string subject;           // whose reign is over or was broken; empty: not named
  LeaderFaults causes;           // one of them, if it is true; none: "lost leadership"
  std::string higher_term_node;  // whose later term is given for the cause; then there is no other
  bool is_guess = false;         // the words leave open whether it is so
  bool leader_changed = false;   // another leads after it, or the same one in a new term
  std::string successor;         // empty: not named
};

// Nothing when it is not about a leader.
std::optional<Claim> parse_claim(const std::string& title);

}  // namespace graftd::sim
