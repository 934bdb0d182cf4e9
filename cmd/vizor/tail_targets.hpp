#pragma once

#include "viz/sources/tail_collector.hpp"

#include <string>
#include <vector>

namespace graftd::vizor {

// Parses the values of -tail, each "[NODE=]FILE". The node name defaults to the file name without
// its extension, or to "stdin" for "-". Throws cli::UsageError if a value is incomplete, a file or
// node name is repeated, or there are too many files.
std::vector<viz::sources::TailTarget> parse_tail_targets(const std::vector<std::string>& values);

}  // namespace graftd::vizor
