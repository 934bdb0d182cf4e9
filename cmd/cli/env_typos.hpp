#pragma once

#include "cmd/command_spec.hpp"

#include <functional>
#include <string>
#include <vector>

namespace graftd {

// As misspelt_variable (cmd/subcommands.hpp). `names` are those of all variables with a value.
std::string misspelt_variable(const Manual& program,
                              const std::function<Manual()>& graftd,
                              const std::vector<std::string>& arguments,
                              const std::vector<std::string>& names);

}  // namespace graftd
