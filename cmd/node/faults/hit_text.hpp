#pragma once

#include "core/kv/request.hpp"

#include <string>
#include <vector>

// The parts of the sentences in event::FaultHit. They end up in the logs of CI jobs, so they name
// keys but never values.

namespace graftd::node {

// Returns a key in quotes, or a range as `the prefix "a/"` or `"a" to "c"`. Long keys are cut.
std::string quote_range(const kv::KeyRange& range);

// Returns a phrase such as `write to "a" and "b"`, for a request that can write `ranges`.
std::string describe_write(const std::vector<kv::KeyRange>& ranges);

// Returns what became of a write, such as "was applied at revision 12".
std::string describe_outcome(const kv::Response& response);

}  // namespace graftd::node
