#include "cmd/vizor/docker_socket.hpp"

#include "cmd/cli/bad_usage.hpp"

#include <filesystem>

namespace graftd {
namespace {

bool is_socket(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_socket(path, ignored);
}

}  // namespace

std::string find_engine(const Environment& environment) {
  constexpr std::string_view scheme = "unix://";
  const std::string host = environment("DOCKER_HOST").value_or("");
  if (host.starts_with(scheme)) {
    return host.substr(scheme.size());
  }
  if (!host.empty()) {
    throw BadUsage("-docker: DOCKER_HOST is \"" + host +
                   "\", but vizor supports only Unix sockets; pass -docker=SOCKET");
  }
  const std::string usual = "/var/run/docker.sock";
  for (const std::string& path : {usual,
                                  environment("XDG_RUNTIME_DIR").value_or("") + "/docker.sock",
                                  std::string("/run/podman/podman.sock")}) {
    if (is_socket(path)) {
      return path;
    }
  }
  return usual;
}

}  // namespace graftd
