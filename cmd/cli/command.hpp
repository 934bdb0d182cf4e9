#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/cli/usage_error.hpp"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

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
//   command_spec.hpp  the types that describe a command, without a dependency on CLI11
//   command_line.hpp  parses arguments, environment and configuration file, and runs the action
//   config_file.hpp   the syntax of the configuration file
//   environment.hpp   access to environment variables, and their names
//   flag_values.hpp   parsers for addresses, durations and choices
//   help_text.hpp     the layout of --help
//   hints.hpp         "did you mean" for unknown commands, flags and variables
//
// Access to a cluster:
//   cluster_client.hpp  HTTP requests with retries and failover
//   credentials.hpp     the process-wide TLS certificates and token
//   client_events.hpp   reports operations to vizor for the linearizability check
//
// The remaining files are helpers for output (streams, output, quoting), the operating system
// (system_info, log_reopen, loopback) and files (input_file, private_file). Man pages and shell
// completion are in cmd/help.
//
// Include this header only in source files, because CLI11 is slow to compile.
namespace graftd::cli {

// A CLI11 subcommand with graftd's conventions. Flags are declared by their name without dashes,
// get an environment variable, and may be given only once unless they are repeatable. A command
// also accepts the flags of its ancestors. The variables that flags are bound to must outlive
// parsing; see make_state().
class Command : public CLI::App {
 public:
  // The function that runs a command after its flags are parsed. Returns the exit code. Throws
  // UsageError, or another exception with a message for the user.
  using Action = std::function<int(const Invocation&)>;

  // Creates the command that `spec` describes, with the subcommands listed in `spec.commands`. It
  // has no flags or action yet.
  explicit Command(CommandSpec spec);

  // Adds a subcommand and returns it; this command owns it. If `action` is empty, the subcommand
  // runs the action of its nearest ancestor that has one.
  Command& add_command(CommandSpec spec, Action action = {});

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
  CLI::Option* flag(const std::string& name, bool& target, const std::string& help);

  // Declares the boolean flag -json, stored in `target`, for which `-o json` is also accepted.
  CLI::Option* json_flag(bool& target, const std::string& help);

  // Declares a flag with a string or integer value. The option's type_name() is the placeholder in
  // the help; "a|b|c" also lists the choices for completion.
  template <class Value>
  CLI::Option* option(const std::string& name, Value& target, const std::string& help) {
    return bind_env_var(add_option("--" + name, target, help));
  }

  // Declares a repeatable flag. `target` receives one element for each occurrence.
  CLI::Option* option(const std::string& name,
                      std::vector<std::string>& target,
                      const std::string& help);

  // Declares a flag with a custom parser: `target` is set to `convert("-name", text)`, which must
  // throw UsageError for an invalid value.
  template <class Value, class Convert>
  CLI::Option* option(const std::string& name,
                      Value& target,
                      const std::string& help,
                      Convert convert) {
    const auto store = [&target, convert, flag = "-" + name](const std::string& text) {
      target = convert(flag, text);
    };
    return bind_env_var(add_option_function<std::string>("--" + name, store, help));
  }

  // Declares an integer flag. Parsing throws UsageError unless the value is between `min` and
  // `max`, inclusive.
  template <class Integer>
  CLI::Option* option(const std::string& name,
                      Integer& target,
                      const std::string& help,
                      std::int64_t min,
                      std::int64_t max) {
    return option(name, target, help)->check(range_validator(name, min, max));
  }

  // Declares -config, which names a file with values for the other flags (config_file.hpp).
  CLI::Option* config_option(const std::string& help);

  // Returns the command's name, help texts and parsing rules.
  const CommandSpec& spec() const { return spec_; }

  // Returns the parent command, or null for the root.
  const Command* parent() const { return static_cast<const Command*>(get_parent()); }

  // Returns the top-level command that this command belongs to, such as `client` for `graftd client
  // put`. A top-level command and the root return themselves.
  const Command& program() const;

  // Returns the names from the root to this command: {"graftd", "client", "put"}.
  std::vector<std::string> path() const;

  // Returns the names from the root to this command, joined by spaces: "graftd client put".
  std::string full_name() const { return CLI::detail::join(path(), " "); }

  // Returns the subcommands that the help lists, in the order of declaration.
  std::vector<const Command*> commands() const;

  // Returns the subcommand with this name or alias, or null.
  const Command* find_command(const std::string& name_or_alias) const;

  // Returns the flags declared on this command, without inherited flags and those hidden from the
  // help.
  std::vector<const CLI::Option*> own_flags() const;

  // Returns the flags that this command's help lists, beginning with the inherited ones.
  std::vector<const CLI::Option*> listed_flags() const;

  // Returns the flag `name` (without dashes), whether this command declares or inherits it. Returns
  // null if the command does not accept such a flag.
  const CLI::Option* find_flag(const std::string& name) const;

  // Returns a flag `name` (without dashes) that is declared on this command or a descendant, or
  // null.
  const CLI::Option* find_flag_in_subtree(const std::string& name) const;

  // Returns the flags declared on this command and all its descendants, except those that are
  // hidden from the help.
  std::vector<const CLI::Option*> subtree_flags() const;

 private:
  friend class CommandLine;

  // Returns a validator that throws UsageError unless the value is an integer in [min, max].
  static CLI::Validator range_validator(const std::string& name,
                                        std::int64_t min,
                                        std::int64_t max);
  // Assigns `option` its environment variable, unless the effective env_prefix is empty.
  CLI::Option* bind_env_var(CLI::Option* option);

  // Returns the parent if this command inherits its flags, otherwise null.
  const Command* flag_parent() const { return spec_.standalone ? nullptr : parent(); }

  CommandSpec spec_;
  Action action_;
  CLI::Option* operands_;  // The hidden positional option that collects all operands.
  std::vector<std::shared_ptr<void>> states_;  // The objects created by make_state().
};

// Lets `flag` be given without a value, in which case its value is "auto". An explicit value must
// then be written as -name=value, not as a separate argument. Returns `flag`.
CLI::Option* make_value_optional(CLI::Option* flag);

// Returns the name of `flag` without dashes, such as "election-timeout".
const std::string& flag_name(const CLI::Option& flag);

// Returns true if `flag` takes a value, required or optional, and false if it is a boolean flag.
bool takes_value(const CLI::Option& flag);
// Returns true if the value of `flag` may be omitted; see make_value_optional().
bool has_optional_value(const CLI::Option& flag);

// Returns the placeholder that the help shows for the value of `flag`: "FILE", "N", "text|json" or
// "...". Returns an empty string for a boolean flag.
std::string value_name(const CLI::Option& flag);

}  // namespace graftd::cli
