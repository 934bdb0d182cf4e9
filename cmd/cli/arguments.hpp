#pragma once

#include "cmd/command_spec.hpp"

#include <CLI/App.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd {

// Looks up a variable of the environment; tests bring their own.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;

std::optional<std::string> process_environment(const std::string& name);

// Kubernetes and Docker set GRAFTD_HADDR_PORT=tcp://... and the like beside a service of that name.
bool is_address_of_service(const std::string& value);

// A flag as the normaliser needs to know it.
struct Flag {
  std::string name;  // without dashes
  bool takes_value = true;
  bool repeatable = false;
  // `-name` alone means `-name=auto`; a value must stand behind '='.
  bool value_optional = false;
  bool list = false;  // of addresses, with commas between them
};

// A command line with its flags told apart from the rest.
struct Normalised {
  // "--name", "value" for flags with a value, "--name" for those without.
  std::vector<std::string> flags;
  std::vector<std::string> positionals;
  bool help = false;
  // Flags that a file gave, and where: "line 3 of node0.conf".
  std::map<std::string, std::string> places;
};

// Go style and GNU style are equal: `-id node0`, `-id=node0`, `--id node0`, `--id=node0`; flags
// stand before or after positionals; `--` ends them; "-" and negative numbers are no flags. A flag
// that is not given is taken from GRAFTD_<FLAG> of the environment, unless that is the address of a
// service: Kubernetes and Docker set GRAFTD_CHAOS_PORT=tcp://... beside one named graftd-chaos.
// Where there is a flag `config`, it names a file of settings (cmd/cli/config_file.hpp), for what
// neither the command line nor the environment says. Throws BadUsage.
Normalised normalise(const std::vector<Flag>& flags,
                     const std::vector<std::string>& arguments,
                     const Environment& environment);

// "election-timeout" -> "GRAFTD_ELECTION_TIMEOUT".
std::string environment_twin(const std::string& flag);

struct Parsed {
  std::vector<std::string> positionals;
  bool help = false;                          // asked for: print the help, do nothing
  std::map<std::string, std::string> places;  // as in Normalised
};

// " (set in line 3 of node0.conf)" when a complaint is about a flag that a file gave.
std::string origin_in_file(std::string_view complaint,
                           const std::map<std::string, std::string>& places);

// As origin_in_environment (cmd/subcommands.hpp).
std::string origin_of(std::string_view complaint,
                      const std::vector<std::string>& arguments,
                      const Environment& environment);

// Normalises by the options of `app`, then lets it read the flags. Positionals are not for CLI11:
// it would take "[a,b]" apart. Throws BadUsage.
Parsed parse(CLI::App& app,
             const std::vector<std::string>& arguments,
             const Environment& environment = process_environment);

// The options of `app`. What stands behind a flag is the name of its type (CLI::Option::type_name).
std::vector<FlagText> flag_texts(const CLI::App& app);

}  // namespace graftd
