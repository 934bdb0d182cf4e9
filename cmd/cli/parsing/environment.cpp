#include "cmd/cli/parsing/environment.hpp"

#include <boost/algorithm/string/case_conv.hpp>

#include <algorithm>
#include <cstdlib>
#include <locale>
#include <unistd.h>

namespace graftd::cli {

std::optional<std::string> process_environment(const std::string& name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread modifies the environment.
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

std::optional<std::string> empty_environment(const std::string&) { return std::nullopt; }

std::string env_var_for_flag(std::string_view flag, std::string_view prefix) {
  std::string name = boost::to_upper_copy(std::string(flag), std::locale::classic());
  std::ranges::replace(name, '-', '_');
  return std::string(prefix) + name;
}

bool is_flag_value(std::string_view value) {
  return !value.empty() && !value.starts_with("tcp://") && !value.starts_with("udp://") &&
         !value.starts_with("sctp://");
}

std::vector<std::string> process_env_var_names() {
  std::vector<std::string> names;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals != std::string_view::npos && is_flag_value(text.substr(equals + 1))) {
      names.emplace_back(text.substr(0, equals));
    }
  }
  return names;
}

}  // namespace graftd::cli
