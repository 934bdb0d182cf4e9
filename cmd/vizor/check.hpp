#pragma once

#include <string>
#include <vector>

namespace graftd::cli {
class Command;
}

namespace graftd::vizor {

// Returns the concatenated contents of `files`, adding a newline after a file that lacks one. "-"
// is standard input. Throws std::runtime_error if a file is a directory or cannot be opened.
std::string read_event_files(const std::vector<std::string>& files);

// Adds `vizor check`, which checks a cluster's recorded events against Raft's invariants and exits
// with 1 if one is violated.
void add_check_command(cli::Command& vizor);

}  // namespace graftd::vizor
