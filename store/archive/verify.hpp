#pragma once

#include "store/archive/archive.hpp"

#include <string>
#include <vector>

namespace graftd::store::archive {

// Reads all files, replays each base and its segments, and compares the result with the next base.
// Returns a message for each file that is missing, damaged or inconsistent. The loss of the newest
// files cannot be told from an archiver that has stopped earlier.
std::vector<std::string> verify(Archive& archive);

}  // namespace graftd::store::archive
