#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::cli {

// A function that looks up an environment variable and returns nullopt if it is not set. Commands
// use it instead of getenv(), so that tests and vizor can supply their own variables.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;

// Returns the value of the variable `name` in this process's environment, or nullopt if it is not
// set. Usable as an Environment.
std::optional<std::string> process_environment(const std::string& name);

// Always returns nullopt. Pass it as the Environment of a command that must not see any variables.
std::optional<std::string> empty_environment(const std::string& name);

// The prefix of graftd's environment variables.
constexpr std::string_view default_env_prefix = "GRAFTD_";

// The variables in which `graftd client watch`, `lock` and `elect` describe an event or a lock to
// their program. That program may run graftd again, so no flag reads them, and they are no typos.
namespace program_variable {
constexpr const char* event = "GRAFTD_EVENT";
constexpr const char* key = "GRAFTD_KEY";
constexpr const char* value = "GRAFTD_VALUE";
constexpr const char* revision = "GRAFTD_REVISION";
constexpr const char* fence = "GRAFTD_FENCE";
constexpr const char* lease = "GRAFTD_LEASE";
inline constexpr std::array<std::string_view, 6> all = {event, key, value, revision, fence, lease};
}  // namespace program_variable

// Returns the name of a flag's environment variable: "GRAFTD_ELECTION_TIMEOUT" for
// "election-timeout".
std::string env_var_for_flag(std::string_view flag, std::string_view prefix = default_env_prefix);

// Returns true if `value`, read from an environment variable, may be used as the value of a flag.
// Returns false if it is empty or is a Kubernetes service address ("tcp://..."). Kubernetes sets
// such variables itself, for example GRAFTD_CHAOS_PORT for a service named graftd-chaos.
bool is_flag_value(std::string_view value);

// Returns the names of this process's environment variables, except those that are empty or hold a
// Kubernetes service address (see is_flag_value()).
std::vector<std::string> process_env_var_names();

}  // namespace graftd::cli
