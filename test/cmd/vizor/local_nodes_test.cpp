#include "cmd/vizor/local_nodes.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <unistd.h>
#include <vector>

// Tests how vizor recognizes the local node processes that send their events to it.

using namespace graftd::vizor;
using namespace graftd;

TEST_CASE("a node belongs to this vizor if -vizor or GRAFTD_VIZOR names it") {
  const auto configured = [](const std::vector<std::string>& argv,
                             const std::vector<std::string>& environment = {}) {
    return is_configured_for_vizor({argv, environment, "/"}, 8090);
  };
  CHECK(configured({"graftd", "node", "-vizor", "http://127.0.0.1:8090", "dir"}));
  CHECK(configured({"graftd", "node", "--vizor=http://localhost:8090/", "dir"}));
  CHECK(
      configured({"graftd", "node", "dir"}, {"HOME=/root", "GRAFTD_VIZOR=http://127.0.0.1:8090"}));
  CHECK_FALSE(configured({"graftd", "node", "-vizor", "http://127.0.0.1:8091", "dir"}));
  CHECK_FALSE(configured({"graftd", "node", "-vizor", "http://192.0.2.1:8090", "dir"}));
  CHECK_FALSE(configured({"graftd", "node", "-vizor"}));
  CHECK_FALSE(configured({"graftd", "node", "dir"}));
  CHECK_FALSE(configured({}));
}

TEST_CASE("a node belongs to this vizor if its configuration file names it") {
  std::string directory = std::filesystem::temp_directory_path() / "graftd-own-nodes-XXXXXX";
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  std::ofstream(directory + "/x.conf") << "vizor = http://127.0.0.1:8090  # the page\n";
  const auto configured = [&](const std::vector<std::string>& argv,
                              const std::vector<std::string>& environment = {}) {
    return is_configured_for_vizor({argv, environment, directory}, 8090);
  };
  CHECK(configured({"graftd", "node", "-config", "x.conf", "dir"}));
  CHECK(configured({"graftd", "node", "-config=" + directory + "/x.conf", "dir"}));
  CHECK(configured({"graftd", "node", "dir"}, {"GRAFTD_CONFIG=x.conf"}));
  CHECK_FALSE(
      configured({"graftd", "node", "-config", "x.conf", "-vizor", "http://127.0.0.1:8091"}));
  CHECK_FALSE(configured({"graftd", "node", "-config", "none.conf"}));
  std::filesystem::remove_all(directory);
}
