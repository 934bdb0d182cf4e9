#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace graftd::cli {
class Command;
}

namespace graftd::help {

struct Candidate {
  std::string word;
  std::string description;  // may be empty
};

// What may stand for the last word, which is being typed; the others are those behind "graftd".
// Nothing where anything may follow: then shells offer files.
std::vector<Candidate> completion_candidates(const cli::Command& graftd,
                                             const std::vector<std::string>& words);

// A line for each, as the scripts read them: the word, a tab, and what it is.
std::string format_candidates(const std::vector<Candidate>& candidates);

// The script that makes bash, zsh or fish ask `graftd __complete WORD...`, so that what they offer
// is of the installed version. Throws BadUsage for other shells.
std::string completion_script(std::string_view shell);

}  // namespace graftd::help
