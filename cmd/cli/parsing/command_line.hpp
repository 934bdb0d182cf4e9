#pragma once

#include "cmd/cli/parsing/command_spec.hpp"
#include "cmd/cli/parsing/flag.hpp"
#include "cmd/cli/parsing/help_text.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::cli {

// Parses one command line against a tree of commands, then runs the selected command.
//
// `-id node0`, `-id=node0`, `--id node0` and `--id=node0` are equivalent. Flags may come before or
// after subcommands and operands, and `--` ends them. "-" and negative numbers are operands. A flag
// takes precedence over its environment variable, and the variable over the configuration file.
class CommandLine {
 public:
  // The text of each occurrence of the flags that are set.
  using Values = std::map<const Flag*, std::vector<std::string>>;

  // Prepares to parse against the tree `root`, reading variables from `environment`. `root` must
  // outlive this object and can be parsed only once.
  CommandLine(Command& root, Environment environment);

  // Selects the command and stores the values of its flags in their variables. `arguments` are the
  // words after "graftd". Throws UsageError if the arguments, the environment or the configuration
  // file are invalid. Neither reads nor writes `streams`.
  void parse(const std::vector<std::string>& arguments, const Streams& streams);

  // Prints the help if it was requested, and otherwise runs the selected command's action. Call it
  // after parse(). Returns the exit code, and propagates the action's exceptions.
  int run(const Streams& streams) const;

  // Returns the selected command; after an error in parse(), the innermost one that was recognized.
  const Command& command() const { return *command_; }

  // Returns true if run() will print the help instead of running the action: parse() found -h,
  // -help or -help-all, or a command with CommandSpec::defaults_to_help was given no arguments.
  bool wants_help() const { return help_.has_value(); }

 private:
  void read_environment(const Command& command);
  void reject_ignored_variable(const std::string& flag) const;
  void read_config_file(const Command& command);
  // Returns the arguments for CLI11: `COMMAND --flag=value... SUBCOMMAND...`. They omit the
  // operands, because CLI11 would read one such as "[a,b]" as a list.
  std::vector<std::string> to_arguments() const;
  // If `message` begins with a flag that was set in the environment or the file, appends where.
  std::string with_origin(const std::string& message) const;

  Command& root_;
  const Environment environment_;
  const Command* command_;
  std::optional<HelpForm> help_;
  Values values_;
  std::vector<std::string> operands_;
  std::size_t operands_before_separator_ = 0;
  // For each flag that was not set on the command line: "set in line 3 of node0.conf".
  std::map<std::string, std::string> origins_;
};

}  // namespace graftd::cli
