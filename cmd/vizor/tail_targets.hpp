#pragma once

#include "viz/sources/tail_collector.hpp"

#include <string>
#include <vector>

namespace graftd::vizor {

// The values of -tail: [NODE=]FILE. Without a name the file's own is the node's. Throws BadUsage.
std::vector<viz::sources::TailTarget> parse_tail_targets(const std::vector<std::string>& values);

}  // namespace graftd::vizor
