#include "cmd/etcd/config_file.hpp"

#include "cmd/cli/parsing/usage_error.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <map>
#include <stdexcept>
#include <system_error>
#include <yaml-cpp/yaml.h>

namespace graftd::etcdmain {
namespace {

constexpr std::size_t config_bytes_max = 1 << 20;

// Returns the entries of a mapping by their lowercase keys, including those that it merges with
// "<<". Of two equal keys, the later one counts.
std::map<std::string, YAML::Node> entries_of(const YAML::Node& mapping, const std::string& origin) {
  std::map<std::string, YAML::Node> entries;
  if (!mapping.IsMap() && !mapping.IsNull()) {
    throw cli::UsageError(origin + " must consist of `key: value` lines");
  }
  for (const auto& entry : mapping) {
    const std::string key = to_lowercase(entry.first.Scalar());
    entries.erase(key);  // An assignment would modify the earlier node and its aliases.
    entries.emplace(key, entry.second);
  }
  if (const auto merge = entries.extract("<<")) {
    const YAML::Node& merged = merge.mapped();
    if (!merged.IsMap() || merged["<<"].IsDefined()) {
      throw cli::UsageError(origin + " merges more than one mapping; write out the keys");
    }
    for (const auto& entry : merged) {
      entries.emplace(to_lowercase(entry.first.Scalar()), entry.second);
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
    if (value.IsMap() || !item.IsScalar() || list.size() > config_bytes_max) {
      throw cli::UsageError(origin + " must be a value or a short list of values");
    }
    list += (list.empty() ? "" : ",") + item.Scalar();
  }
  return list;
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
  } else if (flag.type == FlagType::duration &&
             text.find_first_not_of("0123456789") == std::string::npos) {
    text += "ns";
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
    std::string yaml(config_bytes_max + 1, '\0');
    std::ifstream file(path, std::ios::binary);
    file.read(yaml.data(), static_cast<std::streamsize>(yaml.size()));
    if (!file.eof()) {
      throw cli::UsageError(file ? "the file exceeds 1 MiB"
                                 : std::generic_category().message(errno));
    }
    yaml.resize(static_cast<std::size_t>(file.gcount()));
    return parse_config(yaml);
  } catch (const std::runtime_error& error) {
    throw cli::UsageError(fmt::format("--config-file {}: {}", path, error.what()));
  }
}

}  // namespace graftd::etcdmain
