#include "cmd/cli/parsing/command_line.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/config_file.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/help_text.hpp"
#include "cmd/cli/parsing/hints.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <deque>
#include <ostream>
#include <tuple>
#include <utility>

namespace graftd::cli {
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
std::string checked_value(const Flag& flag, const std::string& source, const std::string& value) {
  if (flag.takes_value()) {
    return value;
  }
  return parse_boolean_flag(source, value) ? "true" : "false";
}

// A command declares one of these flags for its output format, and accepts all of them.
bool is_format_flag(const std::string& name) {
  return name == "o" || name == "json" || name == "write-out";
}

// Returns true if `word` names an output format of graftd or etcdctl.
bool is_format_name(std::string_view word) {
  constexpr std::array<std::string_view, 7> names = {
      "text", "json", "raw", "simple", "table", "fields", "protobuf"};
  return std::ranges::contains(names, word);
}

// Returns the flag and value with which `command` selects `format`, which was given with the flag
// `typed`. Returns both unchanged if the command has only one format.
std::pair<std::string, std::string> translate_format(const Command& command,
                                                     const std::string& typed,
                                                     const std::string& format) {
  if (command.find_flag("write-out") != nullptr) {
    return {"write-out", format == "text" ? "simple" : format};
  }
  const std::string own_format = format == "simple" || format == "table" ? "text" : format;
  if (command.find_flag("o") != nullptr) {
    return {"o", own_format};
  }
  if (command.find_flag("json") != nullptr) {
    return {
        "json",
        parse_choice<std::string>("-" + typed, own_format, {{"text", "false"}, {"json", "true"}})};
  }
  return {typed, format};
}

bool takes_data(const Command& command) {
  const OperandKind kind = command.spec().operand_kind;
  return kind == OperandKind::data || kind == OperandKind::key_value_pairs;
}

// Returns a text such as "put" or "members remove", or else the name of a program.
std::string short_name(const Command& command) {
  const std::vector<std::string> path = command.path();
  const std::ptrdiff_t skipped = path.size() > 2 ? 2 : 1;
  return fmt::to_string(fmt::join(path.begin() + skipped, path.end(), " "));
}

// Splits Go-style arguments into commands, flags and operands. CLI11 knows neither long flags with
// one dash nor flags before the subcommand that declares them, and it would treat an operand that
// equals the name of a command as that command.
class ArgumentTranslator {
 public:
  // `command` is the root, and is updated whenever a subcommand is recognized.
  ArgumentTranslator(const Command*& command,
                     const std::vector<std::string>& arguments,
                     bool has_input)
      : command_(command), remaining_(arguments.begin(), arguments.end()), has_input_(has_input) {
    while (!remaining_.empty()) {
      parse_argument();
    }
    if (help_ && takes_data(*command_) && !operands_.empty()) {
      throw UsageError(
          fmt::format("nothing was done: -h requests help; to use it as a key or value, put -- "
                      "before the operands: {} -- ...",
                      command_->name()));
    }
  }

  std::optional<HelpForm> help() const {
    if (!help_ && command_->spec().defaults_to_help && flags_.empty()) {
      return HelpForm::brief;
    }
    return help_;
  }

  // Throws UsageError if the command does not accept a flag, or accepts it only once.
  CommandLine::Values values() const {
    CommandLine::Values values;
    for (auto [name, value] : flags_) {
      if (value.empty() && command_->program().spec().refuses_empty_values) {
        throw UsageError(fmt::format(
            "-{} has an empty value, as from an unset variable; give a value, or omit the flag",
            name));
      }
      if (is_format_flag(name)) {
        std::tie(name, value) = translate_format(*command_, name, value);
      }
      const Flag* flag = command_->find_flag(name);
      if (flag == nullptr) {
        throw UsageError(fmt::format("-{} does not apply to {}", name, short_name(*command_)));
      }
      if (values.contains(flag) && !flag->is_repeatable()) {
        throw UsageError(fmt::format("-{} is given twice", name));
      }
      values[flag].push_back(value);
    }
    return values;
  }

  const std::vector<std::string>& operands() const { return operands_; }

  std::size_t operands_before_separator() const { return separator_.value_or(operands_.size()); }

 private:
  std::string pop() {
    std::string argument = std::move(remaining_.front());
    remaining_.pop_front();
    return argument;
  }

  // Returns true if the executable has commands, and the arguments have not yet named one.
  bool is_before_command() const {
    return command_->parent() == nullptr && !command_->commands().empty();
  }

  // Also finds the flags of the program's other commands, since the command may still follow.
  const Flag* find_flag(const std::string& name) const {
    const Flag* flag = command_->find_flag(name);
    return flag != nullptr || command_->parent() == nullptr
               ? flag
               : command_->program().find_flag_in_subtree(name);
  }

  bool is_flag_name(const std::string& name) const {
    return name == "h" || name == "help" || name == "help-all" || is_format_flag(name) ||
           find_flag(name) != nullptr;
  }

  // Returns true if the last argument is the VALUE of a pair although it begins with a dash. Throws
  // UsageError if it could also be meant as a flag.
  bool is_last_value(const std::string& argument, const FlagArgument& flag) const {
    if (command_->spec().operand_kind != OperandKind::key_value_pairs || !remaining_.empty() ||
        operands_.size() % 2 == 0) {
      return false;
    }
    // If the input is redirected, it may be the value, and the word a flag that does not exist.
    const bool is_named_like_flag = flag.name.find_first_not_of(" -") == 0;
    if (argument == "--" || is_flag_name(flag.name) || (has_input_ && is_named_like_flag)) {
      throw UsageError(fmt::format(
          "nothing was done: {0} could be a flag or the value; write a flag before the key, or put "
          "-- before the operands: {1} -- KEY {0}",
          flag.value ? "-" + flag.name + "=..." : argument,
          short_name(*command_)));
    }
    return true;
  }

  // A word processor turns the hyphen of a flag into a dash, and the flag would become an operand.
  void reject_typographic_dash(const std::string& argument) const {
    for (const std::string_view dash : {"\u2013", "\u2014", "\u2212"}) {
      const std::optional<FlagArgument> flag = argument.starts_with(dash)
                                                   ? split_flag("-" + argument.substr(dash.size()))
                                                   : std::nullopt;
      if (flag && is_flag_name(flag->name)) {
        throw UsageError(fmt::format(
            "{0}{1} does not begin with a hyphen; write -{1}, or put -- before it if it is data",
            dash,
            flag->name));
      }
    }
  }

  void parse_argument() {
    const std::string argument = pop();
    const std::optional<FlagArgument> flag = split_flag(argument);
    if (separator_) {
      parse_command_or_operand(argument);
    } else if (!flag || is_last_value(argument, *flag)) {
      reject_typographic_dash(argument);
      parse_command_or_operand(argument);
    } else if (command_->spec().operand_kind == OperandKind::name_and_program &&
               operands_.size() > 1) {
      throw UsageError(
          fmt::format("{} could be meant for {} or for its program; put -- before the program",
                      argument.substr(0, argument.find('=')),
                      short_name(*command_)));
    } else if (argument == "--") {
      separator_ = operands_.size();
    } else if (flag->name == "h" || flag->name == "help") {
      help_ = HelpForm::brief;
    } else if (flag->name == "help-all") {
      help_ = HelpForm::all;
    } else if (!is_before_command() && selects_format(*flag)) {
      parse_output_format(*flag);
    } else if (const Flag* option = find_flag(flag->name)) {
      parse_flag(*option, *flag);
    } else {
      throw UsageError(unknown_flag_message(*command_, argument));
    }
  }

  void parse_command_or_operand(const std::string& word) {
    const bool has_own_operands = command_->spec().operand_kind == OperandKind::beside_subcommands;
    const bool is_first = flags_.empty() && operands_.empty() && !separator_;
    const Command* next = has_own_operands && !is_first ? nullptr : command_->find_command(word);
    if (next != nullptr) {
      command_ = next;
    } else if (has_own_operands || command_->commands().empty()) {
      operands_.push_back(word);
    } else {
      throw UsageError(unknown_command_message(*command_, word));
    }
  }

  void parse_flag(const Flag& option, const FlagArgument& flag) {
    std::string value;
    if (flag.value) {
      value = checked_value(option, "-" + flag.name, *flag.value);
    } else if (!option.takes_value()) {
      value = "true";
    } else if (option.has_optional_value()) {
      reject_detached_duration(flag.name);
      value = Flag::implied_value;
    } else {
      value = pop_value(flag.name);
    }
    // The rest of a list that the shell has split would become a key or a directory.
    if (option.value_name().ends_with(",...") && value.ends_with(',') && !remaining_.empty() &&
        !split_flag(remaining_.front())) {
      throw UsageError(fmt::format(
          "-{}: \"{}\" ends with a comma, and \"{}\" follows; write the list without spaces",
          flag.name,
          value,
          remaining_.front()));
    }
    flags_.emplace_back(flag.name, std::move(value));
  }

  std::string pop_value(const std::string& name) {
    if (remaining_.empty()) {
      throw UsageError(fmt::format("-{} needs a value", name));
    }
    const std::optional<FlagArgument> next = split_flag(remaining_.front());
    if (next && find_flag(next->name) != nullptr) {
      throw UsageError(
          fmt::format("-{} needs a value, but {} follows; if that is the value, write -{}={}",
                      name,
                      remaining_.front(),
                      name,
                      remaining_.front()));
    }
    return pop();
  }

  // Returns the next argument without consuming it, or an empty string.
  std::string peek() const { return remaining_.empty() ? "" : remaining_.front(); }

  // In `get a -w 5s`, the interval would become a second key.
  void reject_detached_duration(const std::string& name) const {
    if (parse_duration(peek())) {
      throw UsageError(fmt::format(
          "-{0} {1} is ambiguous; write -{0}={1}, or put -- before {1} if it is an operand",
          name,
          peek()));
    }
  }

  // -w is etcdctl's short form of --write-out, but without a format it is the client's own flag.
  bool selects_format(const FlagArgument& flag) const {
    return is_format_flag(flag.name) ||
           (flag.name == "w" && is_format_name(flag.value.value_or(peek())));
  }

  void parse_output_format(const FlagArgument& flag) {
    if (flag.name == "json") {
      const bool is_json = parse_boolean_flag("-json", flag.value.value_or("true"));
      flags_.emplace_back("json", is_json ? "json" : "text");
      return;
    }
    const std::string format = flag.value ? *flag.value : pop_value(flag.name);
    flags_.emplace_back(flag.name == "w" ? "write-out" : flag.name, format);
  }

  const Command*& command_;
  std::deque<std::string> remaining_;
  const bool has_input_;
  std::vector<std::pair<std::string, std::string>> flags_;
  std::vector<std::string> operands_;
  std::optional<std::size_t> separator_;  // The number of operands before `--`.
  std::optional<HelpForm> help_;
};

const Flag& flag_for(const Command& selected, const Setting& setting) {
  const Flag* flag = selected.find_flag(setting.name);
  if (setting.name == "config") {
    throw UsageError(
        setting.location +
        ": a configuration file cannot include another; put all settings in this file");
  }
  if (flag == nullptr) {
    const std::string similar = similar_flag(selected, setting.name);
    throw UsageError(fmt::format(
        "{}: unknown setting \"{}\"{}",
        setting.location,
        setting.name,
        similar.empty() ? "; settings are the flags listed by --help-all, without dashes"
                        : fmt::format("; did you mean {}?", similar)));
  }
  return *flag;
}

void append_flag(const Flag& flag,
                 const std::vector<std::string>& values,
                 std::vector<std::string>& arguments) {
  for (const std::string& value : values) {
    if (value.empty()) {
      arguments.insert(arguments.end(), {"--" + flag.name(), ""});  // CLI11 reads "--a=" as "--a".
    } else {
      arguments.push_back(fmt::format("--{}={}", flag.name(), value));
    }
  }
}

}  // namespace

CommandLine::CommandLine(Command& root, Environment environment)
    : root_(root), environment_(std::move(environment)), command_(&root) {}

// The environment and the file become arguments too. CLI11 2.1 would let the file override the
// environment, and would ignore the configuration file of a subcommand.
void CommandLine::parse(const std::vector<std::string>& arguments, const Streams& streams) {
  const ArgumentTranslator translator(command_, arguments, streams.in_is_redirected);
  help_ = translator.help();
  if (help_) {
    return;
  }
  if (command_->parser_->get_require_subcommand_min() > 0) {
    throw UsageError(missing_command_message(*command_));
  }
  values_ = translator.values();
  operands_ = translator.operands();
  operands_before_separator_ = translator.operands_before_separator();
  std::deque<const Command*> selected;  // The commands whose flags apply, outermost first.
  for (const Command* each = command_; each != nullptr; each = each->flag_parent()) {
    selected.push_front(each);
  }
  try {
    std::ranges::for_each(selected, [&](const Command* each) { read_environment(*each); });
    std::ranges::for_each(selected, [&](const Command* each) { read_config_file(*each); });
    if (!values_.contains(command_->find_flag("o"))) {
      reject_ignored_variable("json");  // That flag is only another name for -o json.
    }
    std::vector<std::string> translated = to_arguments();
    std::ranges::reverse(translated);  // CLI11 consumes its arguments from the back.
    root_.parser_->parse(translated);
  } catch (const UsageError& error) {
    throw UsageError(with_origin(error.what()));
  }
}

// CLI11's own lookup always calls getenv() and accepts service addresses, but vizor runs client
// and chaos commands in its own process, where they must not see its variables.
void CommandLine::read_environment(const Command& command) {
  for (const Flag& flag : command.flags_) {
    std::string variable = flag.env_var();
    if (values_.contains(&flag)) {
      continue;
    }
    if (variable.empty()) {
      reject_ignored_variable(flag.name());
      continue;
    }
    const std::string& name = flag.name();
    if (!environment_(variable) &&
        std::ranges::count(command.program().spec().shared_flags, name)) {
      variable = env_var_for_flag(name);
    }
    if (const std::string value = environment_(variable).value_or(""); is_flag_value(value)) {
      values_[&flag].push_back(checked_value(flag, variable, value));
      origins_[name] = fmt::format("set by {} in the environment", variable);
    }
  }
}

// The nodes read GRAFTD_VIZOR, so it is commonly exported in the shell that also runs the client.
void CommandLine::reject_ignored_variable(const std::string& flag) const {
  const std::string variable = env_var_for_flag(flag);
  if (command_->program().spec().refuses_ignored_variables && variable != "GRAFTD_VIZOR" &&
      !std::ranges::contains(program_variable::all, variable) &&
      is_flag_value(environment_(variable).value_or(""))) {
    throw UsageError(fmt::format("{} is set, but {} does not read it; pass -{}, or unset {}",
                                 variable,
                                 short_name(*command_),
                                 flag,
                                 variable));
  }
}

void CommandLine::read_config_file(const Command& command) {
  const auto config = values_.find(command.find_own_flag("config"));
  if (config == values_.end()) {
    return;
  }
  const auto settings = read_settings(config->second.front());
  if (!settings) {
    throw UsageError(settings.error());
  }
  Values from_file;
  std::map<std::string, std::string> first_lines;
  for (const Setting& setting : *settings) {
    const Flag& flag = flag_for(*command_, setting);
    const auto [first, is_new] = first_lines.try_emplace(setting.name, setting.location);
    if (!is_new && !flag.is_repeatable()) {
      throw UsageError(fmt::format(
          "{}: {} is given twice; {} also sets it", setting.location, setting.name, first->second));
    }
    if (!values_.contains(&flag)) {
      const std::string source = fmt::format("{}: {}", setting.location, setting.name);
      from_file[&flag].push_back(checked_value(flag, source, setting.value));
      origins_[setting.name] = "set in " + setting.location;
    }
  }
  values_.merge(from_file);
}

std::vector<std::string> CommandLine::to_arguments() const {
  std::deque<const Command*> commands;
  for (const Command* each = command_; each != nullptr; each = each->parent()) {
    commands.push_front(each);
  }
  std::vector<std::string> arguments;
  for (const Command* command : commands) {
    if (command != &root_) {
      arguments.push_back(command->name());
    }
    for (const Flag& flag : command->flags_) {
      if (const auto values = values_.find(&flag); values != values_.end()) {
        append_flag(flag, values->second, arguments);
      }
    }
  }
  return arguments;
}

std::string CommandLine::with_origin(const std::string& message) const {
  if (!message.starts_with('-')) {
    return message;
  }
  const std::size_t end = message.find_first_of(": ");
  const auto origin = origins_.find(message.substr(1, end - 1));
  return origin == origins_.end() ? message : fmt::format("{} ({})", message, origin->second);
}

int CommandLine::run(const Streams& streams) const {
  if (help_) {
    streams.out << help_text(*command_, *help_);
    return 0;
  }
  const Command* owner = command_;
  while (!owner->action_ && owner->parent() != nullptr) {
    owner = owner->parent();
  }
  try {
    return owner->action_({.command = *command_,
                           .operands = operands_,
                           .environment = environment_,
                           .streams = streams,
                           .operands_before_separator = operands_before_separator_});
  } catch (const UsageError& error) {
    throw UsageError(with_origin(error.what()));
  }
}

int run_command(const std::function<void(Command& graftd)>& declare,
                const std::vector<std::string>& arguments,
                const Environment& environment,
                const Streams& streams) {
  Command graftd({.name = "graftd"});
  graftd.require_subcommand();
  declare(graftd);
  CommandLine line(graftd, environment);
  line.parse(arguments, streams);
  return line.run(streams);
}

}  // namespace graftd::cli
