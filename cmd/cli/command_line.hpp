#pragma once

#include "cmd/cli/command_spec.hpp"

#include <map>
#include <string>
#include <vector>

namespace graftd::cli {

// One use of a command tree: parses the arguments, then runs the selected command.
//
// `-id node0`, `-id=node0`, `--id node0` and `--id=node0` are equivalent. Flags may come before or
// after subcommands and operands, and `--` ends them. "-" and negative numbers are operands. A flag
// takes precedence over its environment variable, and the variable over the configuration file.
class CommandLine {
 public:
  // `root` must outlive this object and can be parsed only once.
  CommandLine(Command& root, Environment environment);

  // Selects the command and stores the values of its flags. `arguments` are the words after
  // "graftd". Throws BadUsage.
  void parse(const std::vector<std::string>& arguments);

  // Prints the help if it was requested, and otherwise runs the command's action. Returns the exit
  // code. Throws BadUsage, and whatever the action throws.
  int run(const Streams& streams) const;

  // Returns the selected command; after an error in parse(), the innermost one that was recognized.
  const Command& command() const { return *command_; }

  bool wants_help() const { return wants_help_; }

 private:
  void read_environment(Command& command);
  void read_config_file(Command& command);
  std::string with_origin(const std::string& message) const;

  Command& root_;
  const Environment environment_;
  const Command* command_;
  bool wants_help_ = false;
  // For each flag that was not set on the command line: "set in line 3 of node0.conf".
  std::map<std::string, std::string> origins_;
};

}  // namespace graftd::cli
