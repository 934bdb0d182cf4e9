#include "cmd/etcd/config_file.hpp"

#include "cmd/cli/parsing/config_file.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "core/text/ascii.hpp"
#include "store/files/read_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <stdexcept>
#include <yaml-cpp/yaml.h>

namespace graftd::etcdmain {
namespace {

// Returns the entries of a mapping by their lowercase keys, including those that it merges with
// "<<". Of two equal keys, the later one counts.
std::map<std::string, YAML::Node> entries_of(const YAML::Node& mapping, const std::string& origin) {
  std::map<std::string, YAML::Node> entries;
  if (!mapping.IsMap() && !mapping.IsNull()) {
    throw cli::UsageError(origin + " must consist of `key: value` lines");
  }
  for (const auto& entry : mapping) {
    const std::string key = to_lower(entry.first.Scalar());
    entries.erase(key);  // An assignment would modify the earlier node and its aliases.
    entries.emplace(key, entry.second);
  }
  if (const auto merge = entries.extract("<<")) {
    const YAML::Node& merged = merge.mapped();
    if (!merged.IsMap() || merged["<<"].IsDefined()) {
      throw cli::UsageError(origin + " merges more than one mapping; write out the keys");
    }
    for (const auto& entry : merged) {
      entries.emplace(to_lower(entry.first.Scalar()), entry.second);
    }
  }
  return entries;
}

// Returns a scalar as it is, a list separated by commas, and null as an empty string.
std::string value_text(const YAML::Node& value, const std::string& origin) {
  if (value.IsNull() || value.IsScalar()) {
    return value.IsNull() ? "" : value.Scalar();
  }
  std::string list;
  for (const auto& item : value) {
    // Aliases can make a list much longer than the file.
    if (value.IsMap() || !item.IsScalar() || list.size() > cli::config_bytes_max) {
      throw cli::UsageError(origin + " must be a value or a short list of values");
    }
    list += (list.empty() ? "" : ",") + item.Scalar();
  }
  return list;
}

// etcd converts its file to JSON first. It therefore accepts Go's integers, and also any whole
// number with a fraction or an exponent, such as 8.589934592e+09.
std::optional<std::int64_t> yaml_integer(std::string text) {
  if (const std::optional<std::int64_t> integer = parse_go_integer(text)) {
    return integer;
  }
  std::erase(text, '_');
  double number = 0;
  if (!YAML::convert<double>::decode(YAML::Node(text), number) || number != std::trunc(number) ||
      number < -0x1p63 || number >= 0x1p64) {
    return std::nullopt;
  }
  return number < 0x1p63 ? static_cast<std::int64_t>(number)
                         : std::numeric_limits<std::int64_t>::max();
}

void set_from_yaml(const Flag& flag,
                   const YAML::Node& value,
                   const std::string& origin,
                   Settings& settings) {
  std::string text = value_text(value, origin);
  if (text.empty() && (value.IsNull() || flag.type != FlagType::text)) {
    return;
  }
  if (bool is_true = false;
      flag.type == FlagType::boolean && YAML::convert<bool>::decode(value, is_true)) {
    text = is_true ? "true" : "false";
  }
  const std::optional<std::int64_t> number = yaml_integer(text);
  if (number && flag.type == FlagType::integer) {
    text = std::to_string(*number);
  } else if (number && flag.type == FlagType::duration) {
    text = fmt::format("{}ns", std::max<std::int64_t>(*number, 0));
  }
  settings.set(flag, text, origin);
}

// The sections of the file, with the prefix that turns their keys into the names of flags.
struct Section {
  const char* name;
  const char* prefix;
  const char* allowed_prefix;  // For allowed-cn and allowed-hostname.
};

constexpr Section config_sections[] = {{"client-transport-security", "", "client-cert-"},
                                       {"peer-transport-security", "peer-", "peer-cert-"},
                                       {"socket-options", "socket-", ""},
                                       {"discovery-config", "discovery-", ""}};

// The allowed-cn of clients is the only restriction that has no flag.
void read_section(const Section& section, const YAML::Node& mapping, Settings& settings) {
  for (const auto& [key, value] : entries_of(mapping, section.name)) {
    const std::string origin = fmt::format("{}.{}", section.name, key);
    const char* prefix = key.starts_with("allowed-") ? section.allowed_prefix : section.prefix;
    if (const Flag* flag = find_flag(prefix + key)) {
      set_from_yaml(*flag, value, origin, settings);
    } else if (key == "allowed-cn" && !value_text(value, origin).empty()) {
      throw cli::UsageError(origin + " is not supported and cannot be ignored safely; remove it");
    } else {
      settings.unknown.push_back(origin);
    }
  }
}

}  // namespace

Settings parse_config(const std::string& yaml) {
  Settings settings;
  std::map<std::string, YAML::Node> entries = entries_of(YAML::Load(yaml), "the file");
  for (const Section& section : config_sections) {
    if (const auto entry = entries.extract(section.name)) {
      read_section(section, entry.mapped(), settings);
    }
  }
  for (const auto& [key, value] : entries) {
    if (const Flag* flag = find_flag(key);
        flag != nullptr && key != "version" && !settings.has(*flag)) {
      set_from_yaml(*flag, value, key, settings);
    } else if (key == "clienttlsinfo" || key == "peertlsinfo" || key == "hostwhitelist") {
      // etcd accepts these names of its Go fields. They are its only way to set a CRL in a file.
      throw cli::UsageError(key +
                            " is not supported and cannot be ignored safely; use the names of "
                            "flags as keys instead, such as client-crl-file");
    } else {
      settings.unknown.push_back(key);
    }
  }
  return settings;
}

Settings read_config_file(const std::string& path) {
  try {
    const auto yaml = store::read_file(path, cli::config_bytes_max);
    if (!yaml) {
      throw cli::UsageError("the file " + yaml.error().message());
    }
    return parse_config(*yaml);
  } catch (const std::runtime_error& error) {
    throw cli::UsageError(fmt::format("--config-file {}: {}", path, error.what()));
  }
}

}  // namespace graftd::etcdmain
