#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::cli {

// Looks up an environment variable; returns nullopt if it is not set.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;

// The environment of this process.
std::optional<std::string> process_environment(const std::string& name);

// An environment without variables.
std::optional<std::string> empty_environment(const std::string& name);

// The prefix of graftd's environment variables.
constexpr std::string_view default_env_prefix = "GRAFTD_";

// Returns the variable for a flag: "GRAFTD_ELECTION_TIMEOUT" for "election-timeout".
std::string env_var_for_flag(std::string_view flag, std::string_view prefix = default_env_prefix);

// Returns false if the value of a variable must be ignored: it is empty, or it is a service address
// such as GRAFTD_CHAOS_PORT=tcp://..., which Kubernetes sets for a service named graftd-chaos.
bool is_flag_value(std::string_view value);

// Returns the names of this process's variables whose values satisfy is_flag_value().
std::vector<std::string> process_env_var_names();

}  // namespace graftd::cli
