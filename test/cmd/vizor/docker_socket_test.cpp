#include "cmd/vizor/docker_socket.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <sys/stat.h>

// Tests where a -docker flag without a value looks for the engine. Nothing is connected to.

namespace graftd::vizor {

TEST_CASE("the sockets of rootless Docker and Podman are found unless Docker runs as root") {
  const std::string system_docker = "/var/run/docker.sock";
  for (const std::string name : {"/docker.sock", "/podman/podman.sock"}) {
    std::string directory = std::filesystem::temp_directory_path() / "graftd-runtime-XXXXXX";
    REQUIRE(::mkdtemp(directory.data()) != nullptr);
    std::filesystem::create_directory(directory + "/podman");
    const std::string path = directory + name;
    REQUIRE(::mknod(path.c_str(), S_IFSOCK | S_IRUSR, 0) == 0);
    const auto environment = [&](const std::string& variable) {
      return variable == "XDG_RUNTIME_DIR" ? std::optional(directory) : std::nullopt;
    };
    CHECK(find_docker_socket(environment) ==
          (std::filesystem::is_socket(system_docker) ? system_docker : path));
    std::filesystem::remove_all(directory);
  }
}

}  // namespace graftd::vizor
