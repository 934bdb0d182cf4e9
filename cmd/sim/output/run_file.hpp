#pragma once

#include "cmd/sim/output/event_lines.hpp"

#include <iosfwd>
#include <vector>

namespace graftd::sim {

// A simulated run to be watched. The servers' clocks are up to an hour apart, and a record that
// goes by them is hard to follow; but the simulator knows when each thing happened. So the lines
// are put into that order and numbered, and tell that time, as a record does that vizor has
// numbered.
class RunFile {
 public:
  void add(const EventLine& line) { lines_.push_back(line); }

  void write(std::ostream& out);

 private:
  std::vector<EventLine> lines_;
};

}  // namespace graftd::sim
