#pragma once

#include "cmd/demo/program.hpp"
#include "cmd/demo/rounds/round.hpp"

#include <cstdint>
#include <vector>

namespace graftd::demo {

// Runs `program` without faults and, if it succeeds, once in each of `rounds`. Prints the report
// last, where the program's own output does not bury it. Returns the exit code of the demo.
int run_rounds(const Options& options,
               const Program& program,
               const std::vector<const Round*>& rounds,
               std::uint64_t seed);

}  // namespace graftd::demo
