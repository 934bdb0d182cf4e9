#pragma once

#include "cmd/cli/parsing/environment.hpp"

#include <string>

namespace graftd::vizor {

// Returns the path of the Docker daemon's Unix socket, for a -docker flag without a value. Uses
// DOCKER_HOST if it is set, otherwise the first existing socket of Docker, rootless Docker,
// rootless Podman or Podman, otherwise /var/run/docker.sock. Throws cli::UsageError if DOCKER_HOST
// is not a unix:// URL.
std::string find_docker_socket(const cli::Environment& environment);

}  // namespace graftd::vizor
