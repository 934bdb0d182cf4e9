#pragma once

#include "cmd/cli/parsing/command_spec.hpp"
#include "cmd/cli/parsing/flag.hpp"
#include "cmd/cli/parsing/usage_error.hpp"

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}

// The code that graftd's commands share: command-line parsing, terminal output, and a blocking
// client for a cluster.
//
// graftd's command line is one tree of CLI11 subcommands. Each module adds its commands to the tree
// (cmd/subcommands.hpp), and parsing, help, man pages, completion and hints all read that tree. A
// command directly below the root, such as `node` or `client`, is called a program, and positional
// arguments are called operands.
//
// A flag takes its value from the command line, else from its environment variable, else from the
// configuration file. Invalid input is reported by throwing UsageError (usage_error.hpp). Commands
// receive their environment and streams as parameters, so that tests and vizor can run them
// in-process.
//
// Parsing and help:
//   command.hpp       a node of the tree: flags, subcommands, documentation and an action
//   command_spec.hpp  the types that describe a command
//   flag.hpp          a flag of a command
//   command_line.hpp  parses arguments, environment and configuration file, and runs the action
//   config_file.hpp   the syntax of the configuration file
//   environment.hpp   access to environment variables, and their names
//   flag_values.hpp   parsers for addresses, durations and choices
//   help_text.hpp     the layout of --help
//   hints.hpp         "did you mean" for unknown commands, flags and variables
//
// Beside this folder, cluster/ is a client with retries and failover, terminal/ has helpers for
// output, system/ those for the operating system, and logging/ is the structured log of the node
// and vizor. Man pages and shell completion are in cmd/help.
//
// Only this module includes CLI11, which is slow to compile.
namespace graftd::cli {

// A CLI11 subcommand with graftd's conventions. Flags are declared by their name without dashes,
// get an environment variable, and may be given only once unless they are repeatable. A command
// also accepts the flags of its ancestors. The variables that flags are bound to must outlive
// parsing; see make_state().
class Command {
 public:
  // The function that runs a command after its flags are parsed. Returns the exit code. Throws
  // UsageError, or another exception with a message for the user.
  using Action = std::function<int(const Invocation&)>;

  // Creates the command that `spec` describes, with the subcommands listed in `spec.commands`. It
  // has no flags or action yet.
  explicit Command(CommandSpec spec);
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  // Adds a subcommand and returns it; this command owns it. If `action` is empty, the subcommand
  // runs the action of its nearest ancestor that has one.
  Command& add_command(CommandSpec spec, Action action = {});

  // Makes it a usage error to select this command without one of its subcommands.
  void require_subcommand();

  // Sets the function that runs when the command line selects this command.
  void set_action(Action action) { action_ = std::move(action); }

  // Creates a default-constructed State that lives as long as this command, and returns it. Use it
  // for the variables that flags are bound to.
  template <class State>
  State& make_state() {
    const auto state = std::make_shared<State>();
    states_.push_back(state);
    return *state;
  }

  // Declares a boolean flag that is stored in `target`: -name, -name=true or -name=false.
  Flag& flag(const std::string& name, bool& target, const std::string& help);

  // Declares the boolean flag -json, stored in `target`, for which `-o json` is also accepted.
  Flag& json_flag(bool& target, const std::string& help);

  // Declares a flag with a string or integer value. command.cpp lists the supported types.
  template <class Value>
  Flag& option(const std::string& name, Value& target, const std::string& help);

  // Declares a repeatable flag. `target` receives one element for each occurrence.
  Flag& option(const std::string& name, std::vector<std::string>& target, const std::string& help);

  // Declares a flag with a custom parser: `target` is set to `convert("-name", text)`, which must
  // throw UsageError for an invalid value.
  template <class Value, class Convert>
  Flag& option(const std::string& name, Value& target, const std::string& help, Convert convert) {
    const auto store = [&target, convert, flag = "-" + name](const std::string& text) {
      target = convert(flag, text);
    };
    return text_option(name, help, store);
  }

  // Declares an integer flag. Parsing throws UsageError unless the value is between `min` and
  // `max`, inclusive.
  template <class Integer>
  Flag& option(const std::string& name,
               Integer& target,
               const std::string& help,
               std::int64_t min,
               std::int64_t max) {
    return integer_option(name, help, min, max, [&target](std::int64_t value) {
      target = static_cast<Integer>(value);
    });
  }

  // Declares -config, which names a file with values for the other flags (config_file.hpp).
  Flag& config_option(const std::string& help);

  // Returns the command's name, help texts and parsing rules.
  const CommandSpec& spec() const { return spec_; }

  const std::string& name() const { return spec_.name; }

  // Returns the name, followed by all aliases.
  std::vector<std::string> names() const;

  // Returns the parent command, or null for the root.
  const Command* parent() const { return parent_; }

  // Returns the top-level command that this command belongs to, such as `client` for `graftd client
  // put`. A top-level command and the root return themselves.
  const Command& program() const;

  // Returns the names from the root to this command: {"graftd", "client", "put"}.
  std::vector<std::string> path() const;

  // Returns the names from the root to this command, joined by spaces: "graftd client put".
  std::string full_name() const;

  // Returns the subcommands that the help lists, in the order of declaration.
  std::vector<const Command*> commands() const;

  // Returns the subcommand with this name or alias, or null.
  const Command* find_command(const std::string& name_or_alias) const;

  // Returns the flags declared on this command, without inherited flags and those hidden from the
  // help.
  std::vector<const Flag*> own_flags() const;

  // Returns the flags that this command's help lists, beginning with the inherited ones.
  std::vector<const Flag*> listed_flags() const;

  // Returns the flag `name` (without dashes), whether this command declares or inherits it. Returns
  // null if the command does not accept such a flag.
  const Flag* find_flag(const std::string& name) const;

  // Returns a flag `name` (without dashes) that is declared on this command or a descendant, or
  // null.
  const Flag* find_flag_in_subtree(const std::string& name) const;

  // Returns the flags declared on this command and all its descendants, except those that are
  // hidden from the help.
  std::vector<const Flag*> subtree_flags() const;

 private:
  friend class CommandLine;

  Flag& text_option(const std::string& name,
                    const std::string& help,
                    const std::function<void(const std::string&)>& store);
  Flag& integer_option(const std::string& name,
                       const std::string& help,
                       std::int64_t min,
                       std::int64_t max,
                       const std::function<void(std::int64_t)>& store);
  // Also assigns `option` its environment variable, unless the effective env_prefix is empty.
  Flag& add(CLI::Option* option);
  const Flag* find_own_flag(const std::string& name) const;

  // Returns the parent if this command inherits its flags, otherwise null.
  const Command* flag_parent() const { return spec_.standalone ? nullptr : parent(); }

  CommandSpec spec_;
  std::shared_ptr<CLI::App> parser_;
  const Command* parent_ = nullptr;
  std::list<Command> commands_;
  std::list<Flag> flags_;
  Action action_;
  std::vector<std::shared_ptr<void>> states_;  // The objects created by make_state().
};

}  // namespace graftd::cli
