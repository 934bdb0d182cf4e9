#pragma once

#include <stdexcept>
#include <string>

namespace graftd::node {

// The exit code of a node that has found no cluster to join in time.
constexpr int exit_not_found = 3;
// The exit code of a node that its cluster has rejected, or whose data conflicts with that of other
// nodes. A restart does not help; an operator must intervene.
constexpr int exit_rejected = 4;

// Thrown if a node cannot start.
struct StartupError : std::runtime_error {
  // `code` is the exit code for the process: 1 if the data directory cannot be used, 2 for an
  // invalid configuration, or one of those above. `message` is the error for the operator.
  StartupError(int code, const std::string& message)
      : std::runtime_error(message), exit_code(code) {}

  int exit_code;
};

}  // namespace graftd::node
