#pragma once

#include <string>
#include <vector>

// Error messages for unknown commands, flags and environment variables. They suggest the nearest
// name.
namespace graftd::cli {

class Command;

// Returns the error message for `word`, an unknown subcommand of `command`, with a suggestion or
// the list of valid subcommands.
std::string unknown_command_message(const Command& command, const std::string& word);

// Returns the error message for a command that was given without its required subcommand. The
// message lists the subcommands.
std::string missing_command_message(const Command& command);

// Returns the error message for `argument`, a flag that `command` does not accept, with a
// suggestion if there is one. The message omits the value in "-flag=value", which may be secret.
std::string unknown_flag_message(const Command& command, const std::string& argument);

// Returns the flag that the user probably meant by the unknown flag `name`, or an empty string if
// none is similar. Considers the flags of `command` and of the other subcommands of its top-level
// command. Both names are without dashes. Never suggests a dangerous flag such as -force.
std::string similar_flag(const Command& command, const std::string& name);

// Throws UsageError if a name in `variables`, the environment variables that are set, looks like a
// typo. A typo is a name that no graftd command reads or sets, and that resembles the variable of
// an unset flag. The flags considered are those of the top-level command that `command` belongs to.
// Call it after parsing.
void reject_misspelled_variables(const Command& command, const std::vector<std::string>& variables);

// Returns the element of `names` with the smallest edit distance to `word`, or an empty string if
// none is close enough. A word of three to five letters may have one typo, a longer word two, and a
// shorter word none.
std::string nearest_name(const std::string& word, const std::vector<std::string>& names);

}  // namespace graftd::cli
