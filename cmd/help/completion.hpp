#pragma once

#include <string>
#include <string_view>
#include <vector>

// Shell completion for bash, zsh and fish. See commands.cpp for an overview of this module.

namespace graftd::cli {
class Command;
}

namespace graftd::help {

// One suggestion for the word that the user is completing in the shell.
struct Candidate {
  std::string word;         // The whole word, including the part already typed.
  std::string description;  // Shown next to the word by zsh and fish. May be empty.
};

// Returns the subcommands, flags or values that complete the last element of `words`. `graftd` is
// the root of the command tree, and `words` are the arguments after "graftd", of which the last is
// partial or empty. If the result is empty, the shell offers file names instead.
std::vector<Candidate> completion_candidates(const cli::Command& graftd,
                                             const std::vector<std::string>& words);

// Formats `candidates` for the completion scripts: one line each, with the word, a tab and the
// description.
std::string format_candidates(const std::vector<Candidate>& candidates);

// Returns the completion script for `shell`, which is "bash", "zsh" or "fish"; throws UsageError
// for any other name. The script gets its candidates from `graftd __complete WORD...`, so they
// always match the installed version.
std::string completion_script(std::string_view shell);

}  // namespace graftd::help
