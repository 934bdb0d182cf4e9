#pragma once

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/command_spec.hpp"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// graftd's command line is one tree of CLI11 subcommands. Each module adds its commands to the tree
// (cmd/subcommands.hpp), and parsing, help, man pages, completion and hints all read that tree.
//
//   command.hpp       a node of the tree: flags, subcommands, documentation and an action
//   command_line.hpp  parses arguments, environment and configuration file, and runs the action
//   help_text.hpp     the layout of --help
//   hints.hpp         "did you mean", and the table of other products' commands and flags
//
// Include this header only in source files, because CLI11 is slow to compile.
namespace graftd::cli {

// A CLI11 subcommand with graftd's conventions. Flags are declared by their name without dashes,
// get an environment variable, and may be given only once unless they are repeatable. A command
// also accepts the flags of its ancestors. The variables that flags are bound to must outlive
// parsing; see make_state().
class Command : public CLI::App {
 public:
  // Returns the exit code. Throws BadUsage, or another exception with a message for the user.
  using Action = std::function<int(const Invocation&)>;

  explicit Command(CommandSpec spec);

  // Adds a subcommand. Without an action of its own, it runs that of its nearest ancestor.
  Command& add_command(CommandSpec spec, Action action = {});

  void set_action(Action action) { action_ = std::move(action); }

  // Returns a new object that lives as long as this command.
  template <class State>
  State& make_state() {
    const auto state = std::make_shared<State>();
    states_.push_back(state);
    return *state;
  }

  // Declares a boolean flag: -name, -name=true or -name=false.
  CLI::Option* flag(const std::string& name, bool& target, const std::string& help);

  // Declares -json, for which `-o json` is also accepted.
  CLI::Option* json_flag(bool& target, const std::string& help);

  // Declares a flag with a string or integer value. The option's type_name() is the placeholder in
  // the help; "a|b|c" also lists the choices for completion.
  template <class Value>
  CLI::Option* option(const std::string& name, Value& target, const std::string& help) {
    return bind_env_var(add_option("--" + name, target, help));
  }

  // Declares a repeatable flag.
  CLI::Option* option(const std::string& name,
                      std::vector<std::string>& target,
                      const std::string& help);

  // Declares a flag that stores `convert("-name", text)`, which throws BadUsage for a bad value.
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

  // Declares a flag with an integer from `min` to `max`.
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

  const CommandSpec& spec() const { return spec_; }

  // Returns null for the root.
  const Command* parent() const { return static_cast<const Command*>(get_parent()); }

  // Returns the ancestor directly below the root, such as `client`; the root returns itself.
  const Command& program() const;

  // Returns the names from the root to this command: {"graftd", "client", "put"}.
  std::vector<std::string> path() const;

  // Returns "graftd client put".
  std::string full_name() const { return CLI::detail::join(path(), " "); }

  // Returns the subcommands that the help lists, in the order of declaration.
  std::vector<const Command*> commands() const;

  // Returns the subcommand with this name or alias, or null.
  const Command* find_command(const std::string& name_or_alias) const;

  // Returns the flags declared on this command itself that the help lists.
  std::vector<const CLI::Option*> own_flags() const;

  // Returns the flags that this command's help lists, beginning with the inherited ones.
  std::vector<const CLI::Option*> listed_flags() const;

  // Returns the flag of this name that the command accepts, inherited or its own, or null.
  const CLI::Option* find_flag(const std::string& name) const;

  // Returns a flag of this name that is declared on this command or a descendant, or null.
  const CLI::Option* find_flag_in_subtree(const std::string& name) const;

  // Returns the listed flags of this command and all its descendants.
  std::vector<const CLI::Option*> subtree_flags() const;

 private:
  friend class CommandLine;

  static CLI::Validator range_validator(const std::string& name,
                                        std::int64_t min,
                                        std::int64_t max);
  CLI::Option* bind_env_var(CLI::Option* option);

  // Returns the parent if this command inherits its flags, otherwise null.
  const Command* flag_parent() const { return spec_.standalone ? nullptr : parent(); }

  CommandSpec spec_;
  Action action_;
  CLI::Option* operands_;
  std::vector<std::shared_ptr<void>> states_;
};

// Makes the value of a flag optional: -name means -name=auto, and a value must follow '='.
CLI::Option* make_value_optional(CLI::Option* flag);

// Returns the name without dashes.
const std::string& flag_name(const CLI::Option& flag);

bool takes_value(const CLI::Option& flag);
bool has_optional_value(const CLI::Option& flag);

// Returns the placeholder for the value: "FILE", "N", "text|json" or "..."; empty for a boolean.
std::string value_name(const CLI::Option& flag);

}  // namespace graftd::cli
