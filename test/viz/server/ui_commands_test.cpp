#include "viz/server/ui_commands.hpp"

#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <mutex>
#include <string>
#include <variant>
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
    options.command_targets.configured = {"127.0.0.1:11000"};
    options.run_command = [this](const CommandLine& line) {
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

// Returns a view of the nodes given as (name, HTTP address) pairs.
viz::eventlog::ClusterView view_of_nodes(
    const std::vector<std::pair<std::string, std::string>>& nodes) {
  viz::eventlog::ClusterView view;
  for (const auto& [name, http] : nodes) {
    viz::ingest::StoredEvent event;
    event.node = name;
    event.from_member = true;
    event.change.http_address = http;
    view.apply(event);
  }
  return view;
}

viz::eventlog::ClusterView two_nodes() {
  return view_of_nodes({{"n1", "127.0.0.1:11000"}, {"n2", "[::1]:11001"}});
}

bool accept_any(const std::string& /*address*/) { return true; }

// Returns the command line for `body` joined by spaces, or the HTTP status if `body` is rejected.
std::string parse_command(const std::string& body,
                          const viz::eventlog::ClusterView& view,
                          const CommandTargets& targets = {.configured = {},
                                                           .verify = accept_any}) {
  const CommandOrError result = parse_ui_command(body, view, targets);
  if (const auto* error = std::get_if<http::Response>(&result)) {
    return std::to_string(error->status);
  }
  std::string text;
  for (const std::string& argument : std::get<CommandLine>(result)) {
    text += (text.empty() ? "" : " ") + argument;
  }
  return text;
}

const std::string start_event =
    R"({"v":1,"run":"r","node":"n1","inc":1,"seq":1,"hlc":[1000000,0],"wall":1000000,)"
    R"("mono":1,"lvl":"info","mod":"raft","type":"node.start","d":{"http":"127.0.0.1:11000"}})";

}  // namespace

TEST_CASE("each UI command maps to a graftd chaos or graftd client command line") {
  const viz::eventlog::ClusterView view = two_nodes();
  CHECK(parse_command(R"({"action":"kill","node":"n1"})", view) ==
        "chaos kill -on node:127.0.0.1:11000");
  CHECK(parse_command(R"({"action":"pause","node":"n2"})", view) ==
        "chaos pause -on node:[::1]:11001");
  CHECK(parse_command(R"({"action":"resume","node":"n1"})", view) ==
        "chaos resume -on node:127.0.0.1:11000");
  CHECK(parse_command(R"({"action":"isolate","node":"n1"})", view) ==
        "chaos isolate -on node:127.0.0.1:11000");
  CHECK(parse_command(R"({"action":"cut","node":"n1","peer":"n2"})", view) ==
        "chaos partition n2 -on node:127.0.0.1:11000");
  CHECK(parse_command(R"({"action":"delay","node":"n1","time":"200ms"})", view) ==
        "chaos delay 200ms -on node:127.0.0.1:11000");
  CHECK(parse_command(R"({"action":"clear","node":"n1"})", view) ==
        "chaos clear -on node:127.0.0.1:11000");
}

TEST_CASE("an invalid command is rejected") {
  const viz::eventlog::ClusterView view = two_nodes();
  for (const char* body : {"",
                           "[]",
                           "{}",
                           R"({"action":"rm","node":"n1"})",
                           R"({"action":"kill"})",
                           R"({"action":"kill","node":"n9"})",
                           R"({"action":"cut","node":"n1"})",
                           R"({"action":"cut","node":"n1","peer":"n1"})",
                           R"({"action":"cut","node":"n1","peer":"-for"})",
                           R"({"action":"delay","node":"n1"})",
                           R"({"action":"delay","node":"n1","time":"-for"})"}) {
    CHECK_MESSAGE(parse_command(body, view) == "400", body);
  }
  // Node addresses are untrusted: any client that can post events can set them.
  const viz::eventlog::ClusterView malformed =
      view_of_nodes({{"n1", "-x y"}, {"n2", ""}, {"n3", "http://a/b?c"}});
  CHECK(parse_command(R"({"action":"kill","node":"n1"})", malformed) == "400");
  CHECK(parse_command(R"({"action":"kill","node":"n3"})", malformed) == "400");
}

TEST_CASE("an event cannot direct a UI command to an unverified address") {
  const viz::eventlog::ClusterView view =
      view_of_nodes({{"forged", "10.6.6.6:80"}, {"n1", "127.0.0.1:11000"}, {"n2", "n2:11000"}});
  const std::string kill_forged = R"({"action":"kill","node":"forged"})";
  const CommandTargets configured{.configured = {"n1:11000", "n2:11000"}, .verify = {}};
  CHECK(parse_command(kill_forged, view, configured) == "400");
  CHECK(parse_command(R"({"action":"kill","node":"n2"})", view, configured) ==
        "chaos kill -on node:n2:11000");
  const CommandTargets verified{.configured = {}, .verify = [](const std::string& address) {
                                  return address == "127.0.0.1:11000";
                                }};
  CHECK(parse_command(kill_forged, view, verified) == "400");
  CHECK(parse_command(R"({"action":"kill","node":"n1"})", view, verified) ==
        "chaos kill -on node:127.0.0.1:11000");
  CHECK(parse_command(R"({"action":"kill","node":"n1"})", view, {}) == "400");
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
  CHECK(recorder.lines() ==
        std::vector<CommandLine>{{"chaos", "kill", "-on", "node:127.0.0.1:11000"}});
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
