#pragma once

#include <string>
#include <vector>

namespace graftd {

class CliCommand;

// All that is in these files, one after the other; "-" is the standard input. Throws
// std::runtime_error that says which file cannot be read and why.
std::string read_recorded(const std::vector<std::string>& files);

// Adds `vizor check`, which checks recorded events and exits with 1 if an invariant is violated.
void add_check_command(CliCommand& vizor);

// Adds `vizor compare`, which compares two recorded runs and exits with 1 if their histories
// differ.
void add_compare_command(CliCommand& vizor);

// Two files as the page shows them, JSON; the first one's text is at hand.
std::string comparison_with(const std::string& text,
                            const std::string& name,
                            const std::string& other);

}  // namespace graftd
