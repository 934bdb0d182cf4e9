#include "cmd/cli/arguments.hpp"

#include "cmd/cli/config_file.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/suggest_flag.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <set>

namespace graftd {
namespace {

struct Token {
  std::string name;
  std::optional<std::string> value;
};

bool is_negative_number(const std::string& argument) {
  return argument.size() > 1 && argument[0] == '-' &&
         ((argument[1] >= '0' && argument[1] <= '9') || argument[1] == '.');
}

// Nothing for an argument that is no flag.
std::optional<Token> as_flag(const std::string& argument) {
  if (argument.size() < 2 || argument[0] != '-' || is_negative_number(argument)) {
    return std::nullopt;
  }
  const std::string body = argument.substr(argument.starts_with("--") ? 2 : 1);
  const std::size_t equals = body.find('=');
  if (equals == std::string::npos) {
    return Token{body, std::nullopt};
  }
  return Token{body.substr(0, equals), body.substr(equals + 1)};
}

bool parse_switch(const std::string& what, const std::string& value) {
  if (value == "1" || value == "true" || value == "yes" || value == "on") {
    return true;
  }
  if (value == "0" || value == "false" || value == "no" || value == "off") {
    return false;
  }
  throw BadUsage(what + " takes a boolean: \"" + value + "\" is neither true nor false");
}

// "-addr :" + the port that follows, "-o json", "-id".
std::string text_of(const MeantFlag& flag) {
  const std::string value = flag.before_value.empty() ? flag.value : flag.before_value + "PORT";
  return "-" + flag.name + (value.empty() ? "" : " " + value);
}

class Normaliser {
 public:
  Normaliser(const std::vector<Flag>& flags, const std::vector<std::string>& arguments)
      : flags_(flags), rest_(arguments.begin(), arguments.end()) {}

  Normalised read(const Environment& environment) {
    while (!rest_.empty()) {
      read_one();
    }
    for (const Flag& flag : flags_) {
      if (!seen_.contains(flag.name)) {
        read_twin(flag, environment);
      }
    }
    read_file();
    return std::move(result_);
  }

 private:
  const Flag* find(const std::string& name) const {
    const auto found = std::ranges::find(flags_, name, &Flag::name);
    return found == flags_.end() ? nullptr : &*found;
  }

  std::string take() {
    std::string argument = std::move(rest_.front());
    rest_.pop_front();
    return argument;
  }

  void read_one() {
    const std::string argument = take();
    if (argument == "--") {
      result_.positionals.insert(result_.positionals.end(), rest_.begin(), rest_.end());
      rest_.clear();
      return;
    }
    const std::optional<Token> token = as_flag(argument);
    if (!token) {
      result_.positionals.push_back(argument);
    } else if (const Flag* flag = find(token->name)) {
      read_flag(*flag, *token);
    } else if (token->name == "o" && find("json") != nullptr) {
      read_output(*token);
    } else if (token->name == "h" || token->name == "help") {
      result_.help = true;
    } else {
      refuse_unknown(argument);
    }
  }

  void read_flag(const Flag& flag, const Token& token) {
    if (!seen_.insert(flag.name).second && !flag.repeatable) {
      throw BadUsage("-" + flag.name + " is given twice");
    }
    if (!flag.takes_value) {
      if (!token.value || parse_switch("-" + flag.name, *token.value)) {
        result_.flags.push_back("--" + flag.name);
      }
      return;
    }
    const bool is_here = token.value || flag.value_optional;
    const std::string value = is_here ? token.value.value_or("auto") : take_value(flag);
    refuse_cut_list(flag, value);
    add(flag, value);
  }

  // `-o json`, as `graftd client` has it, where there is -json.
  void read_output(const Token& token) {
    const std::string form = token.value ? *token.value : rest_.empty() ? "" : take();
    if (form != "json" && form != "text") {
      throw BadUsage("-o: \"" + form + "\" is not one of text, json");
    }
    if (form == "json") {
      read_flag(*find("json"), {.name = "json", .value = {}});
    }
  }

  std::string take_value(const Flag& flag) {
    if (rest_.empty()) {
      throw BadUsage("-" + flag.name + " needs a value");
    }
    const std::optional<Token> next = as_flag(rest_.front());
    if (next && find(next->name) != nullptr) {
      throw BadUsage("-" + flag.name + " needs a value, but " + rest_.front() +
                     " follows; if that is the value, write -" + flag.name + "=" + rest_.front());
    }
    return take();
  }

  // What follows would be taken for a key, a value or a directory.
  void refuse_cut_list(const Flag& flag, const std::string& value) const {
    if (flag.list && value.ends_with(',') && !rest_.empty() && !as_flag(rest_.front())) {
      throw BadUsage("-" + flag.name + ": \"" + value + "\" ends with a comma, and \"" +
                     rest_.front() + "\" follows; write the list without spaces");
    }
  }

  void read_twin(const Flag& flag, const Environment& environment) {
    const std::string variable = environment_twin(flag.name);
    const std::optional<std::string> value = environment(variable);
    if (!value || value->empty() || is_address_of_service(*value)) {
      return;
    }
    seen_.insert(flag.name);
    if (flag.takes_value) {
      add(flag, *value);
    } else if (parse_switch(variable, *value)) {
      result_.flags.push_back("--" + flag.name);
    }
  }

  void read_file() {
    const auto config = std::ranges::find(result_.flags, "--config");
    if (config == result_.flags.end() || result_.help) {
      return;
    }
    std::map<std::string, std::string> places;  // of those that count less, too
    for (const Setting& setting : read_settings(std::string(*std::next(config)))) {
      const Flag* flag = find(setting.name);
      if (flag == nullptr || flag->name == "config") {
        refuse_setting(setting);
      }
      const auto [first, is_new] = places.try_emplace(flag->name, setting.where);
      if (!is_new && !flag->repeatable) {
        throw BadUsage(setting.where + ": " + flag->name + " is given twice; " + first->second +
                       " also sets it");
      }
      if (!seen_.contains(flag->name)) {
        take_setting(*flag, setting);
      }
    }
  }

  void take_setting(const Flag& flag, const Setting& setting) {
    result_.places[flag.name] = setting.where;
    if (flag.takes_value) {
      add(flag, setting.value);
    } else if (parse_switch(setting.where + ": " + flag.name, setting.value)) {
      result_.flags.push_back("--" + flag.name);
    }
  }

  void add(const Flag& flag, std::string value) {
    result_.flags.push_back("--" + flag.name);
    result_.flags.push_back(std::move(value));
  }

  std::vector<std::string> names() const {
    std::vector<std::string> all;
    for (const Flag& flag : flags_) {
      all.push_back(flag.name);
    }
    return all;
  }

  [[noreturn]] void refuse_setting(const Setting& setting) const {
    if (setting.name == "config") {
      throw BadUsage(
          setting.where +
          ": a configuration file cannot include another; put all settings in this file");
    }
    const std::string meant = similar_flag(setting.name, names());
    throw BadUsage(setting.where + ": unknown setting \"" + setting.name + "\"" +
                   (meant.empty() ? "; settings are the flags listed by --help, without dashes"
                                  : "; did you mean " + meant + "?"));
  }

  [[noreturn]] void refuse_unknown(const std::string& argument) const {
    const std::string sentence = "unknown flag " + argument.substr(0, argument.find('='));
    const auto meant = correct_flag(names(), argument);
    if (!meant) {
      throw BadUsage(sentence + "; if it is not a flag, write -- before it");
    }
    throw BadUsage(sentence + (meant->name.empty() ? "; pass its value as an operand"
                                                   : "; did you mean " + text_of(*meant) + "?"));
  }

  const std::vector<Flag>& flags_;
  std::deque<std::string> rest_;
  std::set<std::string> seen_;
  Normalised result_;
};

// The flag with which a complaint begins, without dashes; empty when it begins with none. Those
// that come later are advice.
std::string flag_in(std::string_view complaint) {
  constexpr std::string_view of_cli11 = "Could not convert: ";
  complaint.remove_prefix(complaint.starts_with(of_cli11) ? of_cli11.size() : 0);
  const std::size_t name = complaint.find_first_not_of('-');
  if (!complaint.starts_with('-') || name == std::string_view::npos) {
    return "";
  }
  const std::size_t end = complaint.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", name);
  return std::string(complaint.substr(name, end - name));
}

// "Could not convert: --rate = fast". All that CLI11 converts are numbers.
std::string no_number(const std::string& complaint) {
  const std::size_t flag = std::min(complaint.find("--"), complaint.size());
  const std::size_t equals = std::min(complaint.find(" = ", flag), complaint.size());
  return complaint.substr(std::min(flag + 1, equals), equals - std::min(flag + 1, equals)) +
         ": \"" + complaint.substr(std::min(equals + 3, complaint.size())) + "\" is not an integer";
}

std::vector<Flag> flags_of(const CLI::App& app) {
  std::vector<Flag> flags;
  for (const CLI::Option* option : app.get_options()) {
    for (const std::string& name : option->get_lnames()) {
      if (name != "help") {
        flags.push_back({.name = name,
                         .takes_value = option->get_items_expected_max() > 0,
                         .repeatable = option->get_items_expected_max() > 1,
                         .value_optional = option->get_items_expected_min() == 0 &&
                                           option->get_items_expected_max() > 0,
                         .list = option->get_type_name().ends_with(",...")});
      }
    }
  }
  return flags;
}

// CLI11 has names of its own for what nobody named.
std::string value_name(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  const bool is_number = type.starts_with("UINT") || type.starts_with("INT");
  return is_number ? "N" : type == "TEXT" ? "..." : type;
}

}  // namespace

std::optional<std::string> process_environment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

bool is_address_of_service(const std::string& value) {
  return value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
}

std::string environment_twin(const std::string& flag) {
  std::string name = "GRAFTD_" + flag;
  std::ranges::transform(name, name.begin(), [](char c) {
    return c == '-' ? '_' : (c >= 'a' && c <= 'z') ? static_cast<char>(c - 'a' + 'A') : c;
  });
  return name;
}

std::string origin_in_file(std::string_view complaint,
                           const std::map<std::string, std::string>& places) {
  const auto place = places.find(flag_in(complaint));
  return place == places.end() ? "" : " (set in " + place->second + ")";
}

std::string origin_of(std::string_view complaint,
                      const std::vector<std::string>& arguments,
                      const Environment& environment) {
  const std::string flag = flag_in(complaint);
  if (flag.empty()) {
    return "";
  }
  const bool is_given = std::ranges::any_of(arguments, [&](const std::string& argument) {
    const std::optional<Token> token = as_flag(argument);
    return token && token->name == flag;
  });
  for (const std::string& variable : {environment_twin(flag), environment_twin("chaos-" + flag)}) {
    if (!is_given && !environment(variable).value_or("").empty()) {
      return " (set by " + variable + " in the environment)";
    }
  }
  return "";
}

std::string origin_in_environment(const std::string& complaint,
                                  const std::vector<std::string>& arguments) {
  return origin_of(complaint, arguments, process_environment);
}

Normalised normalise(const std::vector<Flag>& flags,
                     const std::vector<std::string>& arguments,
                     const Environment& environment) {
  return Normaliser(flags, arguments).read(environment);
}

Parsed parse(CLI::App& app,
             const std::vector<std::string>& arguments,
             const Environment& environment) {
  Normalised normalised = normalise(flags_of(app), arguments, environment);
  if (!normalised.help) {
    // CLI11 takes its arguments from the back.
    std::ranges::reverse(normalised.flags);
    try {
      app.parse(normalised.flags);
    } catch (const CLI::ConversionError& error) {
      throw BadUsage(no_number(error.what()));
    } catch (const CLI::ParseError& error) {
      throw BadUsage(error.what());
    }
  }
  return {.positionals = std::move(normalised.positionals),
          .help = normalised.help,
          .places = std::move(normalised.places)};
}

std::vector<FlagText> flag_texts(const CLI::App& app) {
  std::vector<FlagText> flags;
  for (const CLI::Option* option : app.get_options()) {
    const bool takes_value = option->get_items_expected_max() > 0;
    if (option->get_lnames().front() == "help") {
      continue;
    }
    flags.push_back({.name = option->get_lnames().front(),
                     .value = takes_value ? value_name(*option) : "",
                     .value_optional = takes_value && option->get_items_expected_min() == 0,
                     .what = option->get_description() +
                             (option->check_lname("json") ? " (same as -o json)" : "")});
  }
  return flags;
}

}  // namespace graftd
