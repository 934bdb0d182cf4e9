#pragma once

#include "cmd/cli/parsing/environment.hpp"
#include "cmd/cli/terminal/streams.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

// The types with which modules declare their commands.
namespace graftd::cli {

class Command;

// A titled paragraph of the help, which is a section of its own in the man page.
struct HelpSection {
  std::string title;
  std::string text;
};

// A flag that the short help lists, with a description that fits on one line.
struct MainFlag {
  std::string name;
  std::string summary;
};

// What the operands of a command are, which decides how ambiguous arguments are read.
enum class OperandKind : std::uint8_t {
  plain,
  // The command takes operands although it has subcommands, so a subcommand must be the first word.
  beside_subcommands,
  // The operands are user data, so -h after an operand is an error. Otherwise a script that passes
  // "-h" as data would print the help and exit with 0 without doing anything.
  data,
  // Data in KEY VALUE pairs, of which the only value may be omitted. A last argument that follows a
  // KEY can therefore be meant as its VALUE or as a flag. It is an error if it is a flag of the
  // program, or looks like a flag while the input is redirected.
  key_value_pairs,
  // A name, and then a program with its arguments. A flag among those is an error without `--`.
  name_and_program,
};

// The constructor argument of a Command: everything about a command except its flags and action.
struct CommandSpec {
  std::string name;
  std::vector<std::string> aliases{};
  std::vector<std::string> hidden_aliases{};  // Accepted, but not shown in the help.
  std::string operands{};               // Positional arguments for the usage line: "KEY VALUE".
  std::string summary{};                // One phrase. If empty, the help omits the command.
  std::string description{};            // Sentences; each line is a paragraph.
  std::vector<HelpSection> sections{};  // Also shown in the help of subcommands.
  bool standalone = false;              // Does not inherit the parent's flags and sections.
  std::string examples{};               // One command per line.
  std::vector<CommandSpec> commands{};  // Subcommands without flags or an action.

  // The subcommands with which the help leads, in this order. The others follow separately.
  std::vector<std::string> main_commands{};
  // If not empty, --help lists only these of a top-level command's flags, and --help-all lists all.
  std::vector<MainFlag> main_flags{};
  // Returns the list of flags as plain text, for a command that parses its arguments itself.
  std::function<std::string()> list_flags{};

  // Returns the operands that shell completion offers. `typed` has the complete words after the
  // top-level command, such as {"members", "remove"} for `graftd client members remove`.
  std::function<std::vector<std::string>(const std::vector<std::string>& typed)> complete{};

  // The prefix of the flags' environment variables. An empty prefix disables them, and nullopt
  // inherits the parent's.
  std::optional<std::string> env_prefix{};
  // Flags that fall back to GRAFTD_<FLAG> if the variable with the command's prefix is not set.
  std::vector<std::string> shared_flags{};

  OperandKind operand_kind = OperandKind::plain;
  // Prints the help if there are no arguments.
  bool defaults_to_help = false;
  // Subcommands accept this command's flags, but their help does not list them.
  bool unlisted_in_subcommands = false;
  // For a program: an empty value on the command line is an error. It usually comes from an unset
  // shell variable, and would lift the limit that the flag was meant to set.
  bool refuses_empty_values = false;
  // For a program: GRAFTD_<FLAG> is an error if that flag has no variable and is not given.
  bool refuses_ignored_variables = false;
};

// The argument of a command's action: the selected command, its positional arguments (operands),
// and the environment and streams to use. The flags are already stored in their variables.
struct Invocation {
  const Command& command;  // The innermost command on the command line.
  const std::vector<std::string>& operands;
  const Environment& environment;
  const Streams& streams;
  std::size_t operands_before_separator = 0;  // The remaining operands followed `--`.
};

// A callback that runs a command with its parsed and validated `Options` and returns the exit code.
template <class Options>
using OptionsHandler = std::function<int(const Options&, const Invocation&)>;

// Builds a command tree by calling `declare` on an empty root, runs `arguments` (the words after
// "graftd") on it in this process, and returns the exit code. Throws UsageError for invalid
// arguments, and propagates the command's exceptions.
int run_command(const std::function<void(Command& graftd)>& declare,
                const std::vector<std::string>& arguments,
                const Environment& environment,
                const Streams& streams);

}  // namespace graftd::cli
