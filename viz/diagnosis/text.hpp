#pragma once

#include <cstdint>
#include <set>
#include <string>

// The parts of the sentences in findings and verdicts.

namespace graftd::viz::diagnosis {

using NameSet = std::set<std::string>;

// Returns a rounded duration, such as "1.5 s" or "3 days".
std::string duration_text(std::int64_t us);
// Returns a size in MiB or GiB.
std::string size_text(std::int64_t bytes);

}  // namespace graftd::viz::diagnosis
