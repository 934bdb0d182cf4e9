#include "cmd/vizor/docker_socket.hpp"

#include "cmd/cli/parsing/usage_error.hpp"

#include <fmt/format.h>

#include <filesystem>

namespace graftd::vizor {
namespace {

bool is_socket(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_socket(path, ignored);
}

}  // namespace

std::string find_docker_socket(const cli::Environment& environment) {
  constexpr std::string_view scheme = "unix://";
  const std::string host = environment("DOCKER_HOST").value_or("");
  if (host.starts_with(scheme)) {
    return host.substr(scheme.size());
  }
  if (!host.empty()) {
    throw cli::UsageError(fmt::format(
        "-docker: DOCKER_HOST is \"{}\", but vizor supports only Unix sockets; pass -docker=SOCKET",
        host));
  }
  std::string default_path = "/var/run/docker.sock";
  const std::string user_directory = environment("XDG_RUNTIME_DIR").value_or("");
  // The user's Podman comes before that of root, whose socket only root may open.
  for (const std::string& path : {default_path,
                                  user_directory + "/docker.sock",
                                  user_directory + "/podman/podman.sock",
                                  std::string("/run/podman/podman.sock")}) {
    if (is_socket(path)) {
      return path;
    }
  }
  return default_path;
}

}  // namespace graftd::vizor
