#pragma once

#include <string>
#include <vector>

// Error messages for unknown commands, flags and environment variables. A hint comes from the alias
// table in hints.cpp, which lists the names that other products use, or else is the nearest name.
namespace graftd::cli {

class Command;

// Returns the error for `words`, whose first word is not a subcommand of `command`.
std::string unknown_command_message(const Command& command, const std::vector<std::string>& words);

// Returns the error for a command that was given without its required subcommand.
std::string missing_command_message(const Command& command);

// Returns the error for an unknown flag. It omits the value in "-flag=value", which may be secret.
std::string unknown_flag_message(const Command& command, const std::string& argument);

// Returns the alias table's hint for `typed`, such as "-rev" or "-w json", or an empty string.
std::string third_party_flag_hint(const Command& command, const std::string& typed);

// Returns the flag of which `name` is a misspelling, or an empty string. Both are without dashes.
// Dangerous flags such as -force are never the result of a guess.
std::string similar_flag(const Command& command, const std::string& name);

// Throws BadUsage if one of `variables` is not read by any command, but is a misspelling of the
// variable of a flag of this program that has no value yet. Call it after parsing.
void reject_misspelled_variables(const Command& command, const std::vector<std::string>& variables);

// Returns the name that is nearest to `word`, or an empty string if none is near. Words of three to
// five letters may have one typo, and longer words two.
std::string nearest_name(const std::string& word, const std::vector<std::string>& names);

}  // namespace graftd::cli
