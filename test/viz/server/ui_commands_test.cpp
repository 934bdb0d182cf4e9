#include "viz/server/ui_commands.hpp"

#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <mutex>
#include <string>
#include <vector>

// Tests how commands from the web UI are validated, translated to command lines and run.

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

namespace {

// Provides server options whose run_command records each command line instead of running it.
class CommandRecorder {
 public:
  Options options() {
    Options options;
    options.cluster.find_local_nodes = [] { return std::vector<HostPort>{{"127.0.0.1", 1}}; };
    options.run_command = [this](const CommandLine& line, const std::vector<HostPort>& endpoints) {
      // The address in start_event could be forged, so it must not be among them.
      CHECK(endpoints == std::vector<HostPort>{{"127.0.0.1", 1}});
      const std::lock_guard lock(mutex_);
      lines_.push_back(line);
      return CommandResult{.command = "graftd " + line.front(), .exit_code = 3, .output = "no\n"};
    };
    return options;
  }

  std::vector<CommandLine> lines() {
    const std::lock_guard lock(mutex_);
    return lines_;
  }

 private:
  std::mutex mutex_;
  std::vector<CommandLine> lines_;
};

// Returns the command line for `body` joined by spaces, or the HTTP status if `body` is rejected.
std::string parse_command(const std::string& body, bool is_demo = false) {
  const auto result = parse_ui_command(body, is_demo);
  if (!result) {
    return std::to_string(result.error().status);
  }
  std::string text;
  for (const std::string& argument : *result) {
    text += (text.empty() ? "" : " ") + argument;
  }
  return text;
}

const std::string start_event =
    R"({"v":1,"run":"r","node":"n1","inc":1,"seq":1,"hlc":[1000000,0],"wall":1000000,)"
    R"("mono":1,"lvl":"info","mod":"raft","type":"node.start","d":{"http":"127.0.0.1:11000"}})";

}  // namespace

TEST_CASE("each UI command maps to a graftd chaos command line") {
  CHECK(parse_command(R"({"action":"kill","node":"n1"})") == "chaos kill n1");
  CHECK(parse_command(R"({"action":"restart","node":"n1"})", true) == "chaos restart n1");
  CHECK(parse_command(R"({"action":"pause","node":"n2"})") == "chaos pause n2");
  CHECK(parse_command(R"({"action":"resume","node":"n1"})") == "chaos resume n1");
  CHECK(parse_command(R"({"action":"isolate","node":"n1"})") == "chaos isolate n1 -id isolate");
  CHECK(parse_command(R"({"action":"split","nodes":["n1","n2"]})") ==
        "chaos split n1,n2 -id split");
  CHECK(parse_command(R"({"action":"delay","node":"n1","time":"200ms"})") ==
        "chaos delay 200ms -on n1 -id delay");
  CHECK(parse_command(R"({"action":"clear","node":"n1"})") == "chaos clear -on n1");
  CHECK(parse_command(R"({"action":"clear","node":"n1","id":"delay"})") ==
        "chaos clear -on n1 delay");
  CHECK(parse_command(R"({"action":"heal"})") == "chaos clear -on cluster");
}

TEST_CASE("a command that is invalid, or that names an address or the kernel, is rejected") {
  for (const char* body : {"",
                           "[]",
                           "{}",
                           R"({"action":"rm","node":"n1"})",
                           R"({"action":"kill"})",
                           R"({"action":"kill","node":"127.0.0.1:2379"})",
                           R"({"action":"kill","node":"node:localhost"})",
                           R"({"action":"restart","node":"n1"})",
                           R"({"action":"isolate","node":"local"})",
                           R"({"action":"isolate","node":"-force"})",
                           R"({"action":"split","nodes":[]})",
                           R"({"action":"split","nodes":["n1",{}]})",
                           R"({"action":"clear","id":"delay"})",
                           R"({"action":"clear","node":"n1","id":""})",
                           R"({"action":"clear","node":"n1","id":null})",
                           R"({"action":"clear","node":"n1","id":"-all"})",
                           R"({"action":"delay","node":"n1"})",
                           R"({"action":"delay","node":"n1","time":"-for"})"}) {
    CHECK_MESSAGE(parse_command(body) == "400", body);
  }
}

TEST_CASE("without -allow-chaos, commands are rejected with a hint") {
  const TestServer server;
  const std::string response = server.post("/api/command", R"({"action":"kill","node":"n1"})");
  CHECK(status_of(response) == 403);
  CHECK(response.find("-allow-chaos") != std::string::npos);
}

TEST_CASE("with -allow-chaos, a UI command runs and the response shows its command line") {
  CommandRecorder recorder;
  const TestServer server(recorder.options());
  CHECK(status_of(server.post("/ingest", start_event + "\n")) == 200);
  REQUIRE(wait_for_events(server, 1));
  const std::string response = server.post("/api/command", R"({"action":"kill","node":"n1"})");
  CHECK(status_of(response) == 200);
  CHECK(body_of(response) == R"({"command":"graftd chaos","exit":3,"output":"no\n"})"
                             "\n");
  CHECK(recorder.lines() == std::vector<CommandLine>{{"chaos", "kill", "n1"}});
  CHECK(status_of(server.get("/api/command")) == 405);
  CHECK(status_of(server.post("/api/command", "{}")) == 400);
}

TEST_CASE("cross-origin and DNS-rebinding requests cannot run commands") {
  CommandRecorder recorder;
  const TestServer server(recorder.options());
  CHECK(status_of(server.post("/ingest", start_event + "\n")) == 200);
  REQUIRE(wait_for_events(server, 1));
  const std::string body = R"({"action":"kill","node":"n1"})";
  const std::string rest =
      "Content-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
      "\r\n\r\n" + body;
  RawClient cross_origin(server.port);
  cross_origin.send(
      "POST /api/command HTTP/1.1\r\nHost: localhost\r\nOrigin: http://evil.example\r\n" + rest);
  CHECK(status_of(cross_origin.read_response()) == 403);
  RawClient rebound(server.port);
  rebound.send("POST /api/command HTTP/1.1\r\nHost: rebound.example\r\n" + rest);
  CHECK(status_of(rebound.read_response()) == 421);
  // A host name without a dot is allowed for reads but not for commands, because an attacker on the
  // local network could make that name resolve to vizor.
  RawClient dotless(server.port);
  dotless.send("POST /api/command HTTP/1.1\r\nHost: vizor\r\nOrigin: http://vizor\r\n" + rest);
  CHECK(status_of(dotless.read_response()) == 421);
  CHECK(recorder.lines().empty());
  RawClient same_origin(server.port);
  same_origin.send("POST /api/command HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\n" +
                   rest);
  CHECK(status_of(same_origin.read_response()) == 200);
  CHECK(recorder.lines().size() == 1);
}
