#pragma once

#include <cstdint>
#include <set>
#include <string>

// The parts of the sentences in findings and verdicts.

namespace graftd::diagnosis {

using NameSet = std::set<std::string>;

// Returns a rounded duration, such as "1.5 s" or "3 days".
std::string duration_text(std::int64_t us);
// Returns a size in MiB or GiB.
std::string size_text(std::int64_t bytes);
// Returns a list such as "a, b and c".
std::string list_text(const NameSet& names);

}  // namespace graftd::diagnosis
