#pragma once

#include <string>
#include <vector>

namespace graftd::cli {
class Command;
}

namespace graftd::vizor {

// All that is in these files, one after the other; "-" is the standard input. Throws
// std::runtime_error that says which file cannot be read and why.
std::string read_event_files(const std::vector<std::string>& files);

// Adds `vizor check`, which checks recorded events and exits with 1 if an invariant is violated.
void add_check_command(cli::Command& vizor);

// Adds `vizor compare`, which compares two recorded runs and exits with 1 if their histories
// differ.
void add_compare_command(cli::Command& vizor);

// Two files as the page shows them, JSON; the first one's text is at hand.
std::string comparison_json(const std::string& text,
                            const std::string& name,
                            const std::string& other_path);

}  // namespace graftd::vizor
