#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/cli/environment.hpp"

#include <ostream>
#include <string>
#include <vector>

namespace graftd::chaos {

// One request on a connection of its own.
HttpResponse call_http(const HttpRequest& request);

// `graftd chaos` with everything of the outside world as an argument; returns the exit code and
// throws BadUsage.
int run_chaos(std::vector<std::string> arguments,
              const cli::Environment& environment,
              Host& host,
              std::ostream& out,
              std::ostream& err);

}  // namespace graftd::chaos
