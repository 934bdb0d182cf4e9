#include "cmd/cli/command.hpp"

#include <utility>

namespace graftd {

CliCommand::CliCommand(CommandSpec spec) : App(spec.summary, spec.name), spec_(std::move(spec)) {
  set_help_flag();
  fallthrough(!spec_.standalone);
  for (const std::string& name : spec_.aliases) {
    alias(name);
  }
  for (const std::string& name : spec_.hidden_aliases) {
    alias(name);
  }
  // CLI11 splits an operand such as "[a,b]" if the positional is unlimited, so the positional
  // expects a large fixed number of values instead, and TakeAll accepts fewer.
  constexpr int operands_max = 1 << 24;
  operands_ = add_option("OPERANDS")->expected(operands_max)->take_all()->group("");
  for (CommandSpec& command : std::exchange(spec_.commands, {})) {
    add_command(std::move(command));
  }
}

CliCommand& CliCommand::add_command(CommandSpec spec, Action action) {
  const auto command = std::make_shared<CliCommand>(std::move(spec));
  command->set_action(std::move(action));
  add_subcommand(command);
  return *command;
}

CLI::Option* CliCommand::flag(const std::string& name, bool& target, const std::string& help) {
  return with_variable(add_flag("--" + name, target, help))
      ->multi_option_policy(CLI::MultiOptionPolicy::Throw);
}

CLI::Option* CliCommand::json_flag(bool& target, const std::string& help) {
  return flag("json", target, help + " (same as -o json)");
}

CLI::Option* CliCommand::option(const std::string& name,
                                std::vector<std::string>& target,
                                const std::string& help) {
  return with_variable(add_option("--" + name, target, help))->take_all()->allow_extra_args(false);
}

CLI::Option* CliCommand::config_option(const std::string& help) {
  return with_variable(set_config("--config", "", help))->type_name("FILE");
}

CLI::Validator CliCommand::range_validator(const std::string& name,
                                           std::int64_t min,
                                           std::int64_t max) {
  const auto check = [=](const std::string& text) {
    if (!CLI::TypeValidator<std::int64_t>()(text).empty()) {
      throw BadUsage("-" + name + ": \"" + text + "\" is not an integer");
    }
    if (!CLI::Range(min, max)(text).empty()) {
      throw BadUsage("-" + name + ": " + text + " is not between " + std::to_string(min) + " and " +
                     std::to_string(max));
    }
    return std::string();
  };
  return {check, ""};
}

CLI::Option* CliCommand::with_variable(CLI::Option* option) {
  const CliCommand* owner = this;
  while (!owner->spec_.variable_prefix && owner->flag_parent() != nullptr) {
    owner = owner->flag_parent();
  }
  const std::string prefix = owner->spec_.variable_prefix.value_or(std::string(variable_prefix));
  return prefix.empty() ? option : option->envname(variable_for_flag(flag_name(*option), prefix));
}

const CliCommand& CliCommand::program() const {
  return parent() == nullptr || parent()->parent() == nullptr ? *this : parent()->program();
}

std::vector<std::string> CliCommand::path() const {
  std::vector<std::string> names =
      parent() == nullptr ? std::vector<std::string>() : parent()->path();
  names.push_back(get_name());
  return names;
}

std::vector<const CliCommand*> CliCommand::commands() const {
  std::vector<const CliCommand*> listed;
  for (const CLI::App_p& command : subcommands_) {
    if (!command->get_description().empty()) {
      listed.push_back(static_cast<const CliCommand*>(command.get()));
    }
  }
  return listed;
}

const CliCommand* CliCommand::find_command(const std::string& word) const {
  return static_cast<const CliCommand*>(_find_subcommand(word, true, false));
}

std::vector<const CLI::Option*> CliCommand::own_flags() const {
  return get_options([](const CLI::Option* option) { return !option->get_group().empty(); });
}

std::vector<const CLI::Option*> CliCommand::listed_flags() const {
  std::vector<const CLI::Option*> flags = own_flags();
  for (const CliCommand* above = flag_parent(); above != nullptr; above = above->flag_parent()) {
    if (!above->spec_.unlisted_in_subcommands) {
      const std::vector<const CLI::Option*> inherited = above->own_flags();
      flags.insert(flags.begin(), inherited.begin(), inherited.end());
    }
  }
  return flags;
}

const CLI::Option* CliCommand::find_flag(const std::string& name) const {
  const CLI::Option* own = get_option_no_throw("--" + name);
  return own != nullptr || flag_parent() == nullptr ? own : flag_parent()->find_flag(name);
}

const CLI::Option* CliCommand::find_flag_in_subtree(const std::string& name) const {
  const CLI::Option* found = get_option_no_throw("--" + name);
  for (const CliCommand* command : commands()) {
    found = found != nullptr ? found : command->find_flag_in_subtree(name);
  }
  return found;
}

std::vector<const CLI::Option*> CliCommand::subtree_flags() const {
  std::vector<const CLI::Option*> flags = own_flags();
  for (const CliCommand* command : commands()) {
    const std::vector<const CLI::Option*> below = command->subtree_flags();
    flags.insert(flags.end(), below.begin(), below.end());
  }
  return flags;
}

// CLI11's own optional values would consume the next operand, so CommandLine supplies the default.
CLI::Option* make_value_optional(CLI::Option* flag) { return flag->default_str("auto"); }

const std::string& flag_name(const CLI::Option& flag) { return flag.get_lnames().front(); }

bool takes_value(const CLI::Option& flag) { return flag.get_items_expected_max() > 0; }

bool has_optional_value(const CLI::Option& flag) {
  return takes_value(flag) && !flag.get_default_str().empty();
}

std::string value_name(const CLI::Option& flag) {
  if (!takes_value(flag)) {
    return "";
  }
  // TEXT, INT and UINT are CLI11's defaults.
  const std::string type = flag.get_type_name();
  return type.starts_with("UINT") || type.starts_with("INT") ? "N" : type == "TEXT" ? "..." : type;
}

}  // namespace graftd
