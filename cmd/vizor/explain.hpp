#pragma once

#include "cmd/command_spec.hpp"

#include <iosfwd>
#include <string>
#include <vector>

namespace graftd {

// `graftd vizor explain FILE...`: tells what happened, from recorded events and from the logs of
// other programs that use Raft. Throws BadUsage, and std::runtime_error when a file cannot be read.
int explain_logs(const std::vector<std::string>& arguments, std::ostream& out);

Manual explain_manual();

}  // namespace graftd
