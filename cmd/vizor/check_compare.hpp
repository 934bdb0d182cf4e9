#pragma once

#include "cmd/command_spec.hpp"

#include <ostream>
#include <string>
#include <vector>

namespace graftd {

// All that is in these files, one after the other; "-" is the standard input. Throws
// std::runtime_error that says which file cannot be read and why.
std::string read_recorded(const std::vector<std::string>& files);

// `graftd vizor check FILE...`: checks recorded events. Returns the exit code: 1 when a property is
// violated or nothing could be checked. Throws BadUsage, and std::runtime_error when a file cannot
// be read.
int check_recorded(const std::vector<std::string>& arguments, std::ostream& out);

// `graftd vizor compare RUN OTHER`: two recorded runs side by side. Returns the exit code: 1 when
// their histories differ. Throws BadUsage, and std::runtime_error when a file cannot be read.
int compare_recorded(const std::vector<std::string>& arguments, std::ostream& out);

Manual check_manual();
Manual compare_manual();

// Two files as the page shows them, JSON; the first one's text is at hand.
std::string comparison_with(const std::string& text,
                            const std::string& name,
                            const std::string& other);

}  // namespace graftd
