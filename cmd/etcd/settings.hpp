#pragma once

#include "cmd/cli/parsing/environment.hpp"
#include "cmd/etcd/flags.hpp"
#include "core/base/types.hpp"
#include "net/sockets/listener.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::etcdmain {

// The values of etcd's flags. A field has its flag's default unless the flag is set.
class Settings : public FlagValues {
 public:
  Settings();

  // Sets `flag`, or unsets it if `value` is empty. Throws a cli::UsageError that begins with
  // `origin` if the value does not have the flag's type.
  void set(const Flag& flag, const std::string& value, const std::string& origin);

  // Returns true if the operator has set the flag.
  bool has(const Flag& flag) const { return given_.contains(flag.name()); }

  bool has(Field field) const { return has(flag_of(field)); }

  // Returns the text of the flags that are set, by name, including refused and ignored ones.
  const std::map<std::string, std::string>& given() const { return given_; }

  bool wants_help = false;
  std::vector<std::string> operands;  // The arguments after the last flag, which etcd rejects.
  std::vector<std::string> unknown;   // The unknown variables, YAML keys and feature gates.

 private:
  void set_feature_gates(const std::string& origin);

  std::map<std::string, std::string> given_;
};

// Parses an integer in Go's notation, which has the prefixes 0b, 0o, 0 and 0x, and underscores.
// Some of etcd's settings are unsigned, so a number that fits only that type gives the largest
// result.
std::optional<std::int64_t> parse_go_integer(const std::string& text);

// Parses a duration in Go's notation. Throws a cli::UsageError that begins with `origin`.
Duration parse_go_duration(const std::string& origin, const std::string& text);

// Parses a URL as etcd accepts it: http or https with a host and a port, or unix or unixs with a
// path. Otherwise throws a cli::UsageError that begins with `origin`.
net::ListenAddress parse_url(const std::string& origin, const std::string& url);

// Parses `arguments` by the rules of Go's flag package. Throws cli::UsageError for an unknown flag
// or a missing or malformed value.
Settings parse_command_line(const std::vector<std::string>& arguments);

// Adds the ETCD_* variables among `names` to `settings`. Throws cli::UsageError if a value is
// malformed or its flag is already set.
void read_environment(const std::vector<std::string>& names,
                      const cli::Environment& environment,
                      Settings& settings);

}  // namespace graftd::etcdmain
