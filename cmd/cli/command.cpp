#include "cmd/cli/command.hpp"

#include <fmt/core.h>

#include <utility>

namespace graftd::cli {

Command::Command(CommandSpec spec) : App(spec.summary, spec.name), spec_(std::move(spec)) {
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

Command& Command::add_command(CommandSpec spec, Action action) {
  const auto command = std::make_shared<Command>(std::move(spec));
  command->set_action(std::move(action));
  add_subcommand(command);
  return *command;
}

CLI::Option* Command::flag(const std::string& name, bool& target, const std::string& help) {
  return bind_env_var(add_flag("--" + name, target, help))
      ->multi_option_policy(CLI::MultiOptionPolicy::Throw);
}

CLI::Option* Command::json_flag(bool& target, const std::string& help) {
  return flag("json", target, help + " (same as -o json)");
}

CLI::Option* Command::option(const std::string& name,
                             std::vector<std::string>& target,
                             const std::string& help) {
  return bind_env_var(add_option("--" + name, target, help))->take_all()->allow_extra_args(false);
}

CLI::Option* Command::config_option(const std::string& help) {
  return bind_env_var(set_config("--config", "", help))->type_name("FILE");
}

CLI::Validator Command::range_validator(const std::string& name,
                                        std::int64_t min,
                                        std::int64_t max) {
  const auto check = [=](const std::string& text) {
    if (!CLI::TypeValidator<std::int64_t>()(text).empty()) {
      throw UsageError(fmt::format("-{}: \"{}\" is not an integer", name, text));
    }
    if (!CLI::Range(min, max)(text).empty()) {
      throw UsageError(fmt::format("-{}: {} is not between {} and {}", name, text, min, max));
    }
    return std::string();
  };
  return {check, ""};
}

CLI::Option* Command::bind_env_var(CLI::Option* option) {
  const Command* owner = this;
  while (!owner->spec_.env_prefix && owner->flag_parent() != nullptr) {
    owner = owner->flag_parent();
  }
  const std::string prefix = owner->spec_.env_prefix.value_or(std::string(default_env_prefix));
  return prefix.empty() ? option : option->envname(env_var_for_flag(flag_name(*option), prefix));
}

const Command& Command::program() const {
  return parent() == nullptr || parent()->parent() == nullptr ? *this : parent()->program();
}

std::vector<std::string> Command::path() const {
  std::vector<std::string> names =
      parent() == nullptr ? std::vector<std::string>() : parent()->path();
  names.push_back(get_name());
  return names;
}

std::vector<const Command*> Command::commands() const {
  std::vector<const Command*> listed;
  for (const CLI::App_p& command : subcommands_) {
    if (!command->get_description().empty()) {
      listed.push_back(static_cast<const Command*>(command.get()));
    }
  }
  return listed;
}

const Command* Command::find_command(const std::string& name_or_alias) const {
  return static_cast<const Command*>(_find_subcommand(name_or_alias, true, false));
}

std::vector<const CLI::Option*> Command::own_flags() const {
  return get_options([](const CLI::Option* option) { return !option->get_group().empty(); });
}

std::vector<const CLI::Option*> Command::listed_flags() const {
  std::vector<const CLI::Option*> flags = own_flags();
  for (const Command* ancestor = flag_parent(); ancestor != nullptr;
       ancestor = ancestor->flag_parent()) {
    if (!ancestor->spec_.unlisted_in_subcommands) {
      const std::vector<const CLI::Option*> inherited = ancestor->own_flags();
      flags.insert(flags.begin(), inherited.begin(), inherited.end());
    }
  }
  return flags;
}

const CLI::Option* Command::find_flag(const std::string& name) const {
  const CLI::Option* own = get_option_no_throw("--" + name);
  return own != nullptr || flag_parent() == nullptr ? own : flag_parent()->find_flag(name);
}

const CLI::Option* Command::find_flag_in_subtree(const std::string& name) const {
  const CLI::Option* found = get_option_no_throw("--" + name);
  for (const Command* command : commands()) {
    found = found != nullptr ? found : command->find_flag_in_subtree(name);
  }
  return found;
}

std::vector<const CLI::Option*> Command::subtree_flags() const {
  std::vector<const CLI::Option*> flags = own_flags();
  for (const Command* command : commands()) {
    const std::vector<const CLI::Option*> descendant_flags = command->subtree_flags();
    flags.insert(flags.end(), descendant_flags.begin(), descendant_flags.end());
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

}  // namespace graftd::cli
