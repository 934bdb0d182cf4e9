#pragma once

#include <cstdint>
#include <set>
#include <string>

// The parts of the sentences in findings and verdicts.

namespace graftd::viz::diagnosis {

using NameSet = std::set<std::string>;

// Formats a size from a member's report, whose numbers are signed. A negative size counts as 0.
std::string size_text(std::int64_t bytes);

}  // namespace graftd::viz::diagnosis
