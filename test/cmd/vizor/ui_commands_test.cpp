#include "cmd/vizor/ui_commands.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/vizor/vizor.hpp"
#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

using namespace graftd;

namespace {

VizorCommand parsed(const std::vector<std::string>& arguments) {
  return parsed_options<VizorCommand>(declare_vizor, "vizor", arguments);
}

std::string refusal(const std::vector<std::string>& arguments) {
  try {
    parsed(arguments);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

}  // namespace

TEST_CASE("vizor stays on loopback unless the network is trusted") {
  CHECK(parsed({}).options.host == "127.0.0.1");
  CHECK(parsed({"-addr", ":1"}).options.host == "127.0.0.1");
  CHECK(parsed({"-beats"}).options.beats->address == HostPort{"127.0.0.1", 5044});
  CHECK(refusal({"-addr", "0.0.0.0"}).starts_with("-addr: 0.0.0.0:8090 is not a loopback address"));
  CHECK(
      refusal({"-beats=10.0.0.1"}).starts_with("-beats: 10.0.0.1:5044 is not a loopback address"));
  CHECK(parsed({"-insecure"}).options.host == "0.0.0.0");
  CHECK(parsed({"-insecure", "-beats"}).options.beats->address == HostPort{"0.0.0.0", 5044});
}

TEST_CASE("a page commands nothing unless vizor is told to let it, on this machine only") {
  CHECK(!parsed({"serve"}).options.carry_out);
  CHECK(!parsed({"-addr", "127.0.0.1:8090"}).options.carry_out);
  CHECK(parsed({"-allow-chaos", "-addr", "127.0.0.1:8090"}).options.carry_out);
  CHECK(parsed({"-allow-chaos", "-addr", "[::1]:8090"}).options.carry_out);
  CHECK(parsed({"-allow-chaos", "-addr", "localhost:8090"}).options.carry_out);
  for (const char* address : {"0.0.0.0:8090", "[::]:8090", "10.0.0.1:8090", "127.example:8090"}) {
    CHECK(
        refusal({"-insecure", "-allow-chaos", "-addr", address}).find("listen on loopback only") !=
        std::string::npos);
  }
  CHECK(refusal({"-insecure", "-allow-chaos"}).find("with -addr 127.0.0.1:8090") !=
        std::string::npos);
  CHECK(refusal({"replay", "run.ndjson", "-allow-chaos", "-addr", "127.0.0.1:8090"})
            .find("a recorded run has no live nodes") != std::string::npos);
}

TEST_CASE("a page's command ends as it would on the command line, which is told as typed") {
  const viz::CommandOutcome usage = carry_out({"chaos", "kill"});
  CHECK(usage.command == "graftd chaos kill");
  CHECK(usage.exit == 2);
  CHECK(usage.said.find("missing -on") != std::string::npos);
  // Port 1 is nobody's.
  const viz::CommandOutcome nobody = carry_out({"chaos", "clear", "-on", "node:127.0.0.1:1"});
  CHECK(nobody.exit == 5);
  CHECK(nobody.said.find("cannot reach a node at 127.0.0.1:1") != std::string::npos);
  const viz::CommandOutcome write =
      carry_out({"client", "-endpoints", "127.0.0.1:1", "put", "a b", "it's"});
  CHECK(write.command == R"(graftd client -endpoints 127.0.0.1:1 put 'a b' 'it'\''s')");
  CHECK(write.exit == 3);
  CHECK(write.said.find("no response") != std::string::npos);
}
