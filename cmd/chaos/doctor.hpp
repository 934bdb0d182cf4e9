#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"

#include <string>
#include <vector>

namespace graftd::chaos {

struct Check {
  enum class Result { ok, failed, unknown };
  std::string name;
  Result result = Result::ok;
  std::string message;
};

// Asks the kernel in network namespaces that vanish at once; changes nothing.
std::vector<Check> run_checks(Host& host);

// What is possible here. 0: everything; 3: no privilege; 4: something is missing.
ExitCode run_doctor(Host& host, const Output& output);

}  // namespace graftd::chaos
