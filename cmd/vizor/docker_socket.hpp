#pragma once

#include "cmd/cli/environment.hpp"

#include <string>

namespace graftd {

// Where the engine of containers listens when -docker does not say it. Throws BadUsage.
std::string find_engine(const Environment& environment);

}  // namespace graftd
