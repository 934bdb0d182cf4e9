#include "cmd/vizor/local_nodes.hpp"

#include "test/cmd/loopback_listener.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <unistd.h>
#include <vector>

using namespace graftd;

TEST_CASE("a node is this vizor's when its user told it so") {
  const auto told = [](const std::vector<std::string>& words,
                       const std::vector<std::string>& environment = {}) {
    return is_told_of_vizor({words, environment, "/"}, 8090);
  };
  CHECK(told({"graftd", "node", "-vizor", "http://127.0.0.1:8090", "dir"}));
  CHECK(told({"graftd", "node", "--vizor=http://localhost:8090/", "dir"}));
  CHECK(told({"graftd", "node", "dir"}, {"HOME=/root", "GRAFTD_VIZOR=http://127.0.0.1:8090"}));
  CHECK_FALSE(told({"graftd", "node", "-vizor", "http://127.0.0.1:8091", "dir"}));
  CHECK_FALSE(told({"graftd", "node", "-vizor", "http://192.0.2.1:8090", "dir"}));
  CHECK_FALSE(told({"graftd", "node", "-vizor"}));
  CHECK_FALSE(told({"graftd", "node", "dir"}));
  CHECK_FALSE(told({}));
}

TEST_CASE("a node may be told of its vizor in its file of settings") {
  std::string folder = std::filesystem::temp_directory_path() / "graftd-own-nodes-XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  std::ofstream(folder + "/x.conf") << "vizor = http://127.0.0.1:8090  # the page\n";
  const auto told = [&](const std::vector<std::string>& words,
                        const std::vector<std::string>& environment = {}) {
    return is_told_of_vizor({words, environment, folder}, 8090);
  };
  CHECK(told({"graftd", "node", "-config", "x.conf", "dir"}));
  CHECK(told({"graftd", "node", "-config=" + folder + "/x.conf", "dir"}));
  CHECK(told({"graftd", "node", "dir"}, {"GRAFTD_CONFIG=x.conf"}));
  CHECK_FALSE(told({"graftd", "node", "-config", "x.conf", "-vizor", "http://127.0.0.1:8091"}));
  CHECK_FALSE(told({"graftd", "node", "-config", "none.conf"}));
  std::filesystem::remove_all(folder);
}

TEST_CASE("a program that listens where an event says is no node of this vizor") {
  const auto listener = chaos::testing::listen_on_loopback();
  const std::string port = std::to_string(listener.port);
  CHECK_FALSE(tells_this_vizor("127.0.0.1:" + port, 8090));
  CHECK_FALSE(tells_this_vizor("192.0.2.1:" + port, 8090));
  CHECK_FALSE(tells_this_vizor("127.0.0.1:1", 8090));
  CHECK_FALSE(tells_this_vizor("", 8090));
  ::close(listener.socket);
}
