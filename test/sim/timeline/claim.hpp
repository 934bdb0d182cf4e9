#pragma once

#include "test/sim/timeline/leader_faults.hpp"

#include <optional>
#include <string>

namespace graftd::sim {

// What an incident says of a leader, read out of its headline: by the words that people see, and
// not by what the program calls them.
struct Claim {
  std::string whom;       // whose reign is over or was broken; empty: not named
  Troubles causes;        // one of them, if it is true; none: "lost leadership"
  std::string newcomer;   // whose later term is given for the cause; then there is no other
  bool is_guess = false;  // the words leave open whether it is so
  bool changes = false;   // another leads after it, or the same one in a new term
  std::string successor;  // empty: not named
};

// Nothing when it is not about a leader.
std::optional<Claim> read_claim(const std::string& headline);

}  // namespace graftd::sim
