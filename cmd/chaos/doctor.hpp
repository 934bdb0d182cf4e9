#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"

#include <string>
#include <vector>

namespace graftd::chaos {

// The result of testing one prerequisite of fault injection, such as a tool or a kernel feature.
struct Check {
  // `unknown` means that the prerequisite could not be tested.
  enum class Result { ok, failed, unknown };
  std::string name;  // For example "privilege", "tc" or "netem".
  Result result = Result::ok;
  std::string message;  // Details for the user, such as a version or a remedy.
};

// Checks CAP_NET_ADMIN (always the first result), the tools tc, ip and nft, and the kernel features
// that faults use. Kernel features are tried in temporary network namespaces, so the machine's
// network is not changed. A feature whose tool is missing is omitted.
std::vector<Check> run_checks(Host& host);

// Implements `chaos doctor`: prints the results of run_checks() and the kinds of fault that this
// machine supports. Returns no_privilege without CAP_NET_ADMIN, unsupported if a tool or kernel
// feature that some kind of fault needs is missing, and ok otherwise.
ExitCode run_doctor(Host& host, const Output& output);

}  // namespace graftd::chaos
