#pragma once

#include "cmd/command_spec.hpp"

#include <iosfwd>
#include <string>
#include <vector>

namespace graftd {

// `graftd vizor token FILE NAME RIGHT`: makes, replaces or revokes one; its secret alone goes to
// `out`. Returns the exit code. Throws BadUsage, and std::runtime_error about the file.
int change_token(const std::vector<std::string>& arguments, std::ostream& out);

Manual vizor_token_manual();

}  // namespace graftd
