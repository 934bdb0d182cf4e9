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

// Adds `vizor compare`, which compares two recorded runs and exits with 1 if their histories
// differ.
void add_compare_command(cli::Command& vizor);

// Compares two recorded runs and returns the result as JSON for the web UI. `text` holds the events
// of the first run and `name` is its label; the second run is read from `other_path`. Throws
// std::runtime_error if that file cannot be read or if either run has no events.
std::string comparison_json(const std::string& text,
                            const std::string& name,
                            const std::string& other_path);

}  // namespace graftd::vizor
