#include "cmd/etcd/settings.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "core/text/ascii.hpp"
#include "core/text/number.hpp"
#include "core/time/duration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <variant>

namespace graftd::etcdmain {
namespace {

constexpr std::string_view variable_prefix = "ETCD_";

bool parse_boolean(const std::string& origin, const std::string& text) {
  const std::string word = to_lower(text);
  const bool is_true = word == "true" || word == "t" || word == "1";
  if (!is_true && word != "false" && word != "f" && word != "0") {
    throw cli::UsageError(fmt::format("{}: \"{}\" is neither true nor false", origin, text));
  }
  return is_true;
}

std::int64_t parse_integer(const std::string& origin, const std::string& text) {
  const std::optional<std::int64_t> value = parse_go_integer(text);
  if (!value) {
    throw cli::UsageError(fmt::format("{}: \"{}\" is not a 64-bit integer", origin, text));
  }
  return *value;
}

Urls parse_urls(const std::string& origin, const std::string& text) {
  std::set<std::string> unique;
  for (const std::string& url : cli::split_list(text)) {
    parse_url(origin, url);
    unique.insert(url);
  }
  return {unique.begin(), unique.end()};
}

// Stores `value` in the field of `flag`, if it has one.
template <class Value>
void store(const Flag& flag, Value value, FlagValues& values) {
  if (flag.field) {
    values.*std::get<Value FlagValues::*>(*flag.field) = std::move(value);
  }
}

// Validates `text`, also for a flag that is not honored, and stores its value.
void parse_into(FlagValues& values,
                const Flag& flag,
                const std::string& text,
                const std::string& origin) {
  switch (flag.type) {
    case FlagType::text:
      return store(flag, text, values);
    case FlagType::boolean:
      return store(flag, parse_boolean(origin, text), values);
    case FlagType::integer:
      return store(flag, parse_integer(origin, text), values);
    case FlagType::duration:
      return store(flag, parse_go_duration(origin, text), values);
    case FlagType::urls:
      return store(flag, parse_urls(origin, text), values);
    case FlagType::obsolete:
      return;
  }
}

}  // namespace

Settings::Settings() {
  for (const Flag& flag : all_flags()) {
    if (!flag.default_value.empty()) {
      parse_into(*this, flag, std::string(flag.default_value), flag.name());
    }
  }
}

void Settings::set(const Flag& flag, const std::string& value, const std::string& origin) {
  // An empty --auth-token does not mean the default in etcd, but disables logins.
  const bool unsets = flag.type == FlagType::urls
                          ? cli::split_list(value).empty()
                          : value.empty() && flag.field != Field(&Settings::auth_token);
  // An empty boolean, integer or duration is malformed.
  const bool may_be_empty = flag.type == FlagType::text || flag.type == FlagType::urls;
  parse_into(*this, flag, unsets && may_be_empty ? std::string(flag.default_value) : value, origin);
  if (unsets) {
    given_.erase(flag.name());
  } else {
    given_[flag.name()] = value;
  }
  if (flag.field == Field(&Settings::feature_gates)) {
    set_feature_gates(origin);
  }
}

void Settings::set_feature_gates(const std::string& origin) {
  for (std::string gate : cli::split_list(feature_gates)) {
    std::erase(gate, ' ');
    const std::string flag = "feature-gates=" + gate.substr(0, gate.find('='));
    if (find_flag(flag) == nullptr) {
      unknown.push_back("--" + flag);
    } else {
      given_[flag] = parse_boolean(origin, gate.substr(gate.find('=') + 1)) ? "true" : "false";
    }
  }
}

std::optional<std::int64_t> parse_go_integer(const std::string& text) {
  std::string lowercase = to_lower(text);
  std::erase(lowercase, '_');
  std::string_view digits = lowercase;
  const bool is_negative = digits.starts_with('-');
  digits.remove_prefix(is_negative || digits.starts_with('+') ? 1 : 0);
  int base = digits.starts_with('0') ? 8 : 10;
  for (const auto& [prefix, its_base] : {std::pair("0b", 2), {"0o", 8}, {"0x", 16}}) {
    if (digits.starts_with(prefix)) {
      base = its_base;
      digits.remove_prefix(2);
      break;
    }
  }
  constexpr std::uint64_t largest = std::numeric_limits<std::int64_t>::max();
  const auto magnitude = parse_number<std::uint64_t>(digits, base);
  if (!magnitude || (is_negative && *magnitude > largest + 1)) {
    return std::nullopt;
  }
  return static_cast<std::int64_t>(is_negative ? -*magnitude : std::min(*magnitude, largest));
}

Duration parse_go_duration(const std::string& origin, const std::string& text) {
  const auto value = parse_duration(text == "0" ? "0s" : text);
  if (!value) {
    throw cli::UsageError(fmt::format("{}: \"{}\" is not a duration such as 5s", origin, text));
  }
  return std::chrono::ceil<Duration>(*value);
}

net::ListenAddress parse_url(const std::string& origin, const std::string& url) {
  const auto parsed = net::parse_listen_address(url);
  if (!url.contains(":/") || url.ends_with('/') || !parsed) {
    throw cli::UsageError(
        fmt::format("{}: \"{}\" is not a valid URL; write http://HOST:PORT, https://HOST:PORT or, "
                    "for clients, unix://PATH",
                    origin,
                    url));
  }
  return *parsed;
}

Settings parse_command_line(const std::vector<std::string>& arguments) {
  Settings settings;
  auto next = arguments.begin();
  while (next != arguments.end() && next->size() > 1 && next->starts_with('-')) {
    const std::string& argument = *next++;
    if (argument == "--") {
      break;
    }
    const std::size_t equals = argument.find('=');
    const std::string name = argument.substr(0, equals).substr(argument.starts_with("--") ? 2 : 1);
    if (name == "h" || name == "help") {
      settings.wants_help = true;
      return settings;
    }
    const Flag* flag = find_flag(name);
    if (flag == nullptr) {
      throw cli::UsageError("flag provided but not defined: -" + name);
    }
    std::string value = "true";
    if (equals != std::string::npos) {
      value = argument.substr(equals + 1);
    } else if (flag->type != FlagType::boolean && flag->type != FlagType::obsolete) {
      if (next == arguments.end()) {
        throw cli::UsageError("flag needs an argument: -" + name);
      }
      value = *next++;
    }
    settings.set(*flag, value, "--" + name);
  }
  settings.operands.assign(next, arguments.end());
  return settings;
}

void read_environment(const std::vector<std::string>& names,
                      const cli::Environment& environment,
                      Settings& settings) {
  for (const std::string& variable : names) {
    const std::string value = environment(variable).value_or("");
    if (!variable.starts_with(variable_prefix) || value.empty()) {
      continue;
    }
    std::string name = to_lower(variable.substr(variable_prefix.size()));
    std::ranges::replace(name, '_', '-');
    const Flag* flag = find_flag(name);
    // Many images set ETCD_VERSION to the version that they contain.
    if (flag == nullptr || name == "version" ||
        variable != cli::env_var_for_flag(name, variable_prefix)) {
      settings.unknown.push_back(variable);
    } else if (settings.has(*flag)) {
      throw cli::UsageError(
          fmt::format("conflicting environment variable {} is shadowed by --{}; remove one of them",
                      variable,
                      flag->name()));
    } else {
      settings.set(*flag, value, variable);
    }
  }
}

}  // namespace graftd::etcdmain
