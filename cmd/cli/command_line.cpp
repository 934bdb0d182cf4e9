#include "cmd/cli/command_line.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/config_file.hpp"
#include "cmd/cli/help_text.hpp"
#include "cmd/cli/hints.hpp"

#include <algorithm>
#include <deque>
#include <ostream>
#include <utility>

namespace graftd {
namespace {

struct FlagArgument {
  std::string name;  // Without dashes.
  std::optional<std::string> value;
};

// Returns nullopt if the argument is an operand.
std::optional<FlagArgument> split_flag(const std::string& argument) {
  if (argument.size() < 2 || argument[0] != '-' || argument.find_first_of(".0123456789") == 1) {
    return std::nullopt;
  }
  const std::string body = argument.substr(argument.starts_with("--") ? 2 : 1);
  const std::size_t equals = body.find('=');
  if (equals == std::string::npos) {
    return FlagArgument{body, std::nullopt};
  }
  return FlagArgument{body.substr(0, equals), body.substr(equals + 1)};
}

// Returns the text to pass to CLI11 as the value of `flag`. Booleans are checked here, because
// CLI11 would read an empty value or any positive number as true. `source` begins the error.
std::string checked_value(const CLI::Option& flag,
                          const std::string& source,
                          const std::string& value) {
  if (takes_value(flag)) {
    return value;
  }
  if (value == "1" || value == "true" || value == "yes" || value == "on") {
    return "true";
  }
  if (value == "0" || value == "false" || value == "no" || value == "off") {
    return "false";
  }
  throw BadUsage(source + " takes a boolean: \"" + value + "\" is neither true nor false");
}

// Rewrites Go-style arguments into the form `COMMAND... --flag=value... -- OPERAND...`. CLI11 knows
// neither long flags with one dash nor flags before the subcommand that declares them, and it would
// treat an operand that equals the name of a command as that command.
class Translator {
 public:
  // `command` is the root, and is updated whenever a subcommand is recognized.
  Translator(const CliCommand*& command, const std::vector<std::string>& arguments)
      : command_(command), rest_(arguments.begin(), arguments.end()) {
    while (!rest_.empty()) {
      read_argument();
    }
    if (wants_help_ && command_->spec().operands_are_data && !operands_.empty()) {
      throw BadUsage(
          "nothing was done: -h requests help; to use it as a key or value, put -- before the "
          "operands: " +
          command_->get_name() + " -- ...");
    }
  }

  bool wants_help() const {
    return wants_help_ || (command_->spec().defaults_to_help && flags_.empty());
  }

  // Returns the arguments for CLI11. Throws BadUsage if the command does not accept a flag.
  std::vector<std::string> translated() const {
    std::vector<std::string> result = command_->path();
    result.erase(result.begin());
    const std::string name =
        CLI::detail::join(std::vector(result.begin() + (result.size() > 1), result.end()), " ");
    for (const auto& [flag, value] : flags_) {
      if (command_->find_flag(flag) == nullptr) {
        throw BadUsage("-" + flag + " does not apply to " + name);
      }
      if (value.empty()) {
        result.insert(result.end(), {"--" + flag, ""});  // CLI11 reads "--flag=" as "--flag".
      } else {
        result.push_back("--" + flag + "=" + value);
      }
    }
    result.emplace_back("--");
    result.insert(result.end(), operands_.begin(), operands_.end());
    return result;
  }

 private:
  std::string pop() {
    std::string argument = std::move(rest_.front());
    rest_.pop_front();
    return argument;
  }

  // Also finds the flags of the program's other commands, since the command may still follow.
  const CLI::Option* find_flag(const std::string& name) const {
    const CLI::Option* flag = command_->find_flag(name);
    return flag != nullptr || command_->parent() == nullptr
               ? flag
               : command_->program().find_flag_in_subtree(name);
  }

  void read_argument() {
    const std::string argument = pop();
    const std::optional<FlagArgument> flag = split_flag(argument);
    const bool is_value_of_pair = command_->spec().operands_are_pairs && rest_.empty() &&
                                  operands_.size() % 2 == 1 &&
                                  !(flag && flag->value && find_flag(flag->name) != nullptr);
    if (!flag || flags_ended_ || is_value_of_pair) {
      read_word(argument);
    } else if (argument == "--") {
      flags_ended_ = true;
    } else if (flag->name == "h" || flag->name == "help") {
      reject_foreign_host();
      wants_help_ = true;
    } else if (flag->name == "o" && command_->find_flag("o") == nullptr &&
               find_flag("json") != nullptr) {
      read_output_format(*flag);
    } else if (const CLI::Option* option = find_flag(flag->name)) {
      read_flag(*option, *flag);
    } else {
      throw BadUsage(unknown_flag_message(*command_, argument));
    }
  }

  void read_word(const std::string& word) {
    const bool has_own_operands = command_->spec().has_own_operands;
    const bool is_first = flags_.empty() && operands_.empty() && !flags_ended_;
    const CliCommand* next = has_own_operands && !is_first ? nullptr : command_->find_command(word);
    if (next != nullptr) {
      command_ = next;
    } else if (has_own_operands || command_->commands().empty()) {
      operands_.push_back(word);
    } else {
      rest_.push_front(word);
      throw BadUsage(unknown_command_message(*command_, {rest_.begin(), rest_.end()}));
    }
  }

  void read_flag(const CLI::Option& option, const FlagArgument& flag) {
    std::string value;
    if (flag.value) {
      value = checked_value(option, "-" + flag.name, *flag.value);
    } else if (!takes_value(option)) {
      value = "true";
    } else if (has_optional_value(option)) {
      reject_foreign_value(flag.name);
      value = option.get_default_str();
    } else {
      value = pop_value(flag.name);
    }
    // The rest of a list that the shell has split would become a key or a directory.
    if (value_name(option).ends_with(",...") && value.ends_with(',') && !rest_.empty() &&
        !split_flag(rest_.front())) {
      throw BadUsage("-" + flag.name + ": \"" + value + "\" ends with a comma, and \"" +
                     rest_.front() + "\" follows; write the list without spaces");
    }
    flags_.emplace_back(flag.name, std::move(value));
  }

  // etcdctl's `-w json` would otherwise be read as -w and an operand.
  void reject_foreign_value(const std::string& name) const {
    const std::string hint =
        rest_.empty() ? "" : foreign_flag_hint(*command_, "-" + name + " " + rest_.front());
    if (!hint.empty()) {
      throw BadUsage(hint);
    }
  }

  // redis-cli's `-h HOST` would otherwise be reported as an unknown command.
  void reject_foreign_host() const {
    const bool is_host = !rest_.empty() && command_ == &command_->program() &&
                         !split_flag(rest_.front()) &&
                         command_->find_command(rest_.front()) == nullptr;
    if (const std::string hint = is_host ? foreign_flag_hint(*command_, "-h HOST") : "";
        !hint.empty()) {
      throw BadUsage(hint);
    }
  }

  std::string pop_value(const std::string& name) {
    if (rest_.empty()) {
      throw BadUsage("-" + name + " needs a value");
    }
    const std::optional<FlagArgument> next = split_flag(rest_.front());
    if (next && find_flag(next->name) != nullptr) {
      throw BadUsage("-" + name + " needs a value, but " + rest_.front() +
                     " follows; if that is the value, write -" + name + "=" + rest_.front());
    }
    return pop();
  }

  // Commands with -json also accept the client's `-o json` and `-o text`.
  void read_output_format(const FlagArgument& flag) {
    const std::string format = flag.value ? *flag.value : rest_.empty() ? "" : pop();
    if (format == "json") {
      flags_.emplace_back("json", "true");
    } else if (format != "text") {
      throw BadUsage("-o: \"" + format + "\" is not one of text, json");
    }
  }

  const CliCommand*& command_;
  std::deque<std::string> rest_;
  std::vector<std::pair<std::string, std::string>> flags_;
  std::vector<std::string> operands_;
  bool flags_ended_ = false;
  bool wants_help_ = false;
};

// Passes the settings of a configuration file to CLI11. Unknown and repeated names are rejected
// here, because CLI11's errors have no line numbers.
class ConfigFormat : public CLI::Config {
 public:
  // `selected` is `owner`, which declares -config, or one of its direct subcommands.
  ConfigFormat(const CliCommand& owner,
               const CliCommand& selected,
               std::map<std::string, std::string>& origins)
      : owner_(owner), selected_(selected), origins_(origins) {}

  std::string to_config(const CLI::App*, bool, bool, std::string) const override { return ""; }

  std::vector<CLI::ConfigItem> from_config(std::istream& in) const override {
    std::vector<CLI::ConfigItem> result;
    std::map<std::string, std::string> first_lines;
    for (const Setting& setting : read_settings(in, owner_.get_config_ptr()->results().front())) {
      const CLI::Option& flag = flag_for(setting);
      const auto [first, is_new] = first_lines.try_emplace(setting.name, setting.where);
      if (!is_new && flag.get_items_expected_max() <= 1) {
        throw BadUsage(setting.where + ": " + setting.name + " is given twice; " + first->second +
                       " also sets it");
      }
      if (flag.count() > 0) {
        continue;
      }
      if (is_new) {
        const bool is_own = owner_.find_flag(setting.name) != nullptr;
        result.push_back({.name = setting.name});
        result.back().parents.assign(is_own ? 0 : 1, selected_.get_name());
      }
      std::ranges::find(result, setting.name, &CLI::ConfigItem::name)
          ->inputs.push_back(
              checked_value(flag, setting.where + ": " + setting.name, setting.value));
      origins_[setting.name] = "set in " + setting.where;
    }
    return result;
  }

 private:
  const CLI::Option& flag_for(const Setting& setting) const {
    const CLI::Option* flag = selected_.find_flag(setting.name);
    if (flag == owner_.get_config_ptr()) {
      throw BadUsage(
          setting.where +
          ": a configuration file cannot include another; put all settings in this file");
    }
    if (flag == nullptr) {
      const std::string similar = similar_flag(selected_, setting.name);
      throw BadUsage(setting.where + ": unknown setting \"" + setting.name + "\"" +
                     (similar.empty() ? "; settings are the flags listed by --help, without dashes"
                                      : "; did you mean " + similar + "?"));
    }
    return *flag;
  }

  const CliCommand& owner_;
  const CliCommand& selected_;
  std::map<std::string, std::string>& origins_;
};

// Has CLI11 validate, convert and store the values of the command's flags. It runs flag by flag,
// because CLI11's exceptions name the flag only in their text.
void store_flags(CliCommand& command) {
  for (CLI::Option* flag : command.get_options()) {
    if (flag->get_positional() || flag->empty() || flag->get_callback_run()) {
      continue;
    }
    try {
      flag->run_callback();
    } catch (const CLI::ArgumentMismatch&) {
      throw BadUsage("-" + flag_name(*flag) + " is given twice");
    } catch (const CLI::ConversionError&) {
      throw BadUsage("-" + flag_name(*flag) + ": \"" + flag->results().front() +
                     "\" is not an integer");
    }
  }
}

}  // namespace

CommandLine::CommandLine(CliCommand& root, Environment environment)
    : root_(root), environment_(std::move(environment)), command_(&root) {}

// This function runs the phases of CLI::App::parse() itself. In CLI11 2.1, parse() lets the file
// override the environment and ignores the configuration file of a subcommand.
void CommandLine::parse(const std::vector<std::string>& arguments) {
  const Translator translator(command_, arguments);
  wants_help_ = translator.wants_help();
  if (wants_help_) {
    return;
  }
  if (command_->get_require_subcommand_min() > 0) {
    throw BadUsage(missing_command_message(*command_));
  }
  std::vector<std::string> words = translator.translated();
  std::ranges::reverse(words);  // CLI11 consumes its arguments from the back.
  for (bool only_operands = false; !words.empty();) {
    root_._parse_single(words, only_operands);
  }
  std::vector<CliCommand*> selected;  // The commands whose flags apply.
  for (CLI::App* app = &root_; !app->get_subcommands().empty();) {
    app = app->get_subcommands().front();
    if (!app->get_fallthrough()) {
      selected.clear();
    }
    selected.push_back(static_cast<CliCommand*>(app));
  }
  try {
    std::ranges::for_each(selected, [&](CliCommand* one) { read_environment(*one); });
    std::ranges::for_each(selected, [&](CliCommand* one) { read_config_file(*one); });
    std::ranges::for_each(selected, [&](CliCommand* one) { store_flags(*one); });
  } catch (const BadUsage& error) {
    throw BadUsage(with_origin(error.what()));
  }
}

// CLI11's own lookup always calls getenv() and accepts service addresses, but vizor runs client
// and chaos commands in its own process, where they must not see its variables.
void CommandLine::read_environment(CliCommand& command) {
  for (CLI::Option* flag : command.get_options()) {
    std::string variable = flag->get_envname();
    if (variable.empty() || flag->count() > 0) {
      continue;
    }
    const std::string& name = flag_name(*flag);
    if (!environment_(variable) &&
        std::ranges::count(command.program().spec().shared_flags, name)) {
      variable = variable_for_flag(name);
    }
    if (const std::string value = environment_(variable).value_or(""); is_flag_value(value)) {
      flag->add_result(checked_value(*flag, variable, value));
      origins_[name] = "set by " + variable + " in the environment";
    }
  }
}

void CommandLine::read_config_file(CliCommand& command) {
  const CLI::Option* config = command.get_config_ptr();
  if (config == nullptr || config->empty()) {
    return;
  }
  if (config->count() > 1) {
    throw BadUsage("-config is given twice");
  }
  const std::string path = config->results().front();
  command.config_formatter(std::make_shared<ConfigFormat>(command, *command_, origins_));
  command.get_config_ptr()->required();  // Otherwise CLI11 ignores an empty path.
  try {
    command._process_config_file();
  } catch (const CLI::FileError&) {
    read_settings(path);  // Throws with the reason, which CLI11 does not report.
    throw BadUsage("-config: cannot read " + path);
  }
}

std::string CommandLine::with_origin(const std::string& message) const {
  if (!message.starts_with('-')) {
    return message;
  }
  const std::size_t end = message.find_first_of(": ");
  const auto origin = origins_.find(message.substr(1, end - 1));
  return origin == origins_.end() ? message : message + " (" + origin->second + ")";
}

int CommandLine::run(const Streams& streams) const {
  if (wants_help_) {
    streams.out << help_text(*command_);
    return 0;
  }
  const CliCommand* owner = command_;
  while (!owner->action_ && owner->parent() != nullptr) {
    owner = owner->parent();
  }
  try {
    return owner->action_({.command = *command_,
                           .operands = command_->operands_->results(),
                           .environment = environment_,
                           .streams = streams});
  } catch (const BadUsage& error) {
    throw BadUsage(with_origin(error.what()));
  }
}

int run_command(const std::function<void(CliCommand& graftd)>& declare,
                const std::vector<std::string>& arguments,
                const Environment& environment,
                const Streams& streams) {
  CliCommand graftd({.name = "graftd"});
  graftd.require_subcommand(1);
  declare(graftd);
  CommandLine line(graftd, environment);
  line.parse(arguments);
  return line.run(streams);
}

}  // namespace graftd
