#include "cmd/vizor/token.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/vizor.hpp"
#include "net/password_hash.hpp"
#include "test/cmd/command_line.hpp"
#include "viz/server/tokens.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

namespace graftd {
namespace {

TEST_CASE("with certificates vizor is closed, whatever else is said") {
  const auto read = [](const std::vector<std::string>& words) {
    return parsed_options<VizorCommand>(declare_vizor, "vizor", words).options;
  };
  CHECK(read({}).token_file.empty());
  CHECK(read({"-certs", "c"}).token_file == "c/vizor-tokens");
  CHECK(read({"-certs", "c", "-insecure"}).token_file == "c/vizor-tokens");
  CHECK(read({"replay", "run", "-certs", "c", "-tokens", "t"}).token_file == "t");
  CHECK(read({"-certs", "c", "-allow-chaos"}).carry_out);
  CHECK_THROWS_AS(read({"-tokens", "t", "-beats"}), BadUsage);
}

TEST_CASE("a token is made, replaced and revoked, and the rest of its file stays") {
  const std::string path = std::filesystem::temp_directory_path() / ("graftd-" + random_secret());
  const auto hash_of_new = [&](const std::string& name, const std::string& right) {
    std::ostringstream out;
    run_words(add_vizor_command, {"vizor", "token"}, {path, name, right}, out);
    return sha256(out.str().substr(0, 32));
  };
  std::ofstream(path) << "something else\n";
  CHECK_THROWS(hash_of_new("ada", "view"));
  std::ofstream(path) << "# people\n";
  std::filesystem::permissions(path, std::filesystem::perms{0640});
  hash_of_new("ada", "view");
  hash_of_new("adam", "ingest");
  const std::string hash = hash_of_new("ada", "command");
  hash_of_new("adam", "revoke");
  CHECK_THROWS(hash_of_new("adam", "revoke"));
  CHECK_THROWS_AS(hash_of_new("a b", "view"), BadUsage);
  CHECK_THROWS_AS(hash_of_new("ada", "none"), BadUsage);
  CHECK(viz::read_token_file(path) == "# people\nada command " + hash + "\n");
  CHECK(std::filesystem::status(path).permissions() == std::filesystem::perms{0640});
  std::filesystem::remove(path);
}

}  // namespace
}  // namespace graftd
