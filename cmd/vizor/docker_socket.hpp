#pragma once

#include "cmd/cli/environment.hpp"

#include <string>

namespace graftd::vizor {

// Where the engine of containers listens when -docker does not say it. Throws BadUsage.
std::string find_docker_socket(const cli::Environment& environment);

}  // namespace graftd::vizor
