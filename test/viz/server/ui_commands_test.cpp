#include "viz/server/ui_commands.hpp"

#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <mutex>
#include <string>
#include <variant>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

// What would be carried out.
class Orders {
 public:
  viz::VizorOptions options() {
    viz::VizorOptions options;
    options.nodes.named = {"127.0.0.1:11000"};
    options.carry_out = [this](const viz::CommandLine& line) {
      const std::lock_guard lock(mutex_);
      lines_.push_back(line);
      return viz::CommandOutcome{.command = "graftd " + line.front(), .exit = 3, .said = "no\n"};
    };
    return options;
  }

  std::vector<viz::CommandLine> lines() {
    const std::lock_guard lock(mutex_);
    return lines_;
  }

 private:
  std::mutex mutex_;
  std::vector<viz::CommandLine> lines_;
};

viz::View view_of_nodes(const std::vector<std::pair<std::string, std::string>>& nodes) {
  viz::View view;
  for (const auto& [name, http] : nodes) {
    viz::StoredEvent event;
    event.node = name;
    event.of_member = true;
    event.change.http = http;
    view.apply(event);
  }
  return view;
}

viz::View two_nodes() { return view_of_nodes({{"n1", "127.0.0.1:11000"}, {"n2", "[::1]:11001"}}); }

bool anybody(const std::string& /*address*/) { return true; }

// The line, its words joined; the status of a refusal.
std::string line_of(const std::string& body,
                    const viz::View& view,
                    const viz::CommandedNodes& nodes = {.named = {}, .vouch = anybody}) {
  const viz::CommandOrRefusal read = viz::read_page_command(body, view, nodes);
  if (const auto* refusal = std::get_if<HttpResponse>(&read)) {
    return std::to_string(refusal->status);
  }
  std::string text;
  for (const std::string& word : std::get<viz::CommandLine>(read)) {
    text += (text.empty() ? "" : " ") + word;
  }
  return text;
}

const std::string started =
    R"({"v":1,"run":"r","node":"n1","inc":1,"seq":1,"hlc":[1000000,0],"wall":1000000,)"
    R"("mono":1,"lvl":"info","mod":"raft","type":"node.start","d":{"http":"127.0.0.1:11000"}})";

}  // namespace

TEST_CASE("each command of a page is a line of graftd chaos or graftd client") {
  const viz::View view = two_nodes();
  CHECK(line_of(R"({"action":"kill","node":"n1"})", view) == "chaos kill -on node:127.0.0.1:11000");
  CHECK(line_of(R"({"action":"pause","node":"n2"})", view) == "chaos pause -on node:[::1]:11001");
  CHECK(line_of(R"({"action":"resume","node":"n1"})", view) ==
        "chaos resume -on node:127.0.0.1:11000");
  CHECK(line_of(R"({"action":"isolate","node":"n1"})", view) ==
        "chaos isolate -on node:127.0.0.1:11000");
  CHECK(line_of(R"({"action":"cut","node":"n1","peer":"n2"})", view) ==
        "chaos partition n2 -on node:127.0.0.1:11000");
  CHECK(line_of(R"({"action":"delay","node":"n1","time":"200ms"})", view) ==
        "chaos delay 200ms -on node:127.0.0.1:11000");
  CHECK(line_of(R"({"action":"clear","node":"n1"})", view) ==
        "chaos clear -on node:127.0.0.1:11000");
  CHECK(line_of(R"({"action":"put","key":"user","value":"kj"})", view) ==
        "client -endpoints 127.0.0.1:11000,[::1]:11001 put user kj");
}

TEST_CASE("what a page writes is taken as it was typed: no flag, no file, no standard input") {
  const viz::View view = view_of_nodes({{"n1", "127.0.0.1:11000"}});
  CHECK(line_of(R"({"action":"put","key":"a","value":"@/etc/passwd"})", view) ==
        "client -endpoints 127.0.0.1:11000 put a @@/etc/passwd");
  CHECK(line_of(R"({"action":"put","key":"-timeout","value":"-1"})", view) ==
        "client -endpoints 127.0.0.1:11000 put -- -timeout -1");
  CHECK(line_of(R"({"action":"put","key":"a","value":"-"})", view) == "400");
  CHECK(line_of(R"({"action":"put","key":"","value":"b"})", view) == "400");
  CHECK(line_of(R"({"action":"put","key":"a","value":")" + std::string(5000, 'x') + R"("})",
                view) == "400");
}

TEST_CASE("a command that cannot be meant is refused") {
  const viz::View view = two_nodes();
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
    CHECK_MESSAGE(line_of(body, view) == "400", body);
  }
  // Events come from anybody who can post them.
  const viz::View odd = view_of_nodes({{"n1", "-x y"}, {"n2", ""}, {"n3", "http://a/b?c"}});
  CHECK(line_of(R"({"action":"kill","node":"n1"})", odd) == "400");
  CHECK(line_of(R"({"action":"kill","node":"n3"})", odd) == "400");
  CHECK(line_of(R"({"action":"put","key":"a","value":"b"})", odd) == "400");
}

TEST_CASE("an event never decides where a page's command goes") {
  const viz::View view =
      view_of_nodes({{"forged", "10.6.6.6:80"}, {"n1", "127.0.0.1:11000"}, {"n2", "n2:11000"}});
  const std::string put = R"({"action":"put","key":"user","value":"kj"})";
  const std::string kill_forged = R"({"action":"kill","node":"forged"})";
  const viz::CommandedNodes named{.named = {"n1:11000", "n2:11000"}, .vouch = {}};
  CHECK(line_of(put, view, named) == "client -endpoints n1:11000,n2:11000 put user kj");
  CHECK(line_of(kill_forged, view, named) == "400");
  CHECK(line_of(R"({"action":"kill","node":"n2"})", view, named) == "chaos kill -on node:n2:11000");
  const viz::CommandedNodes vouched{.named = {}, .vouch = [](const std::string& address) {
                                      return address == "127.0.0.1:11000";
                                    }};
  CHECK(line_of(put, view, vouched) == "client -endpoints 127.0.0.1:11000 put user kj");
  CHECK(line_of(kill_forged, view, vouched) == "400");
  CHECK(line_of(put, view, {}) == "400");
}

TEST_CASE("a vizor without -allow-chaos takes no commands, and says how it would") {
  const Vizor vizor;
  const std::string answer = vizor.post("/api/command", R"({"action":"kill","node":"n1"})");
  CHECK(status_of(answer) == 403);
  CHECK(answer.find("-allow-chaos") != std::string::npos);
}

TEST_CASE("a vizor with -allow-chaos carries out what its page commands, and shows the line") {
  Orders orders;
  const Vizor vizor(orders.options());
  CHECK(status_of(vizor.post("/ingest", started + "\n")) == 200);
  REQUIRE(holds(vizor, 1));
  const std::string answer = vizor.post("/api/command", R"({"action":"kill","node":"n1"})");
  CHECK(status_of(answer) == 200);
  CHECK(body_of(answer) == R"({"command":"graftd chaos","exit":3,"output":"no\n"})"
                           "\n");
  CHECK(orders.lines() ==
        std::vector<viz::CommandLine>{{"chaos", "kill", "-on", "node:127.0.0.1:11000"}});
  CHECK(status_of(vizor.get("/api/command")) == 405);
  CHECK(status_of(vizor.post("/api/command", "{}")) == 400);
}

TEST_CASE("pages of other sites command nothing") {
  Orders orders;
  const Vizor vizor(orders.options());
  CHECK(status_of(vizor.post("/ingest", started + "\n")) == 200);
  REQUIRE(holds(vizor, 1));
  const std::string body = R"({"action":"kill","node":"n1"})";
  const std::string rest =
      "Content-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
      "\r\n\r\n" + body;
  RawClient foreign(vizor.port);
  foreign.send("POST /api/command HTTP/1.1\r\nHost: localhost\r\nOrigin: http://evil.example\r\n" +
               rest);
  CHECK(status_of(foreign.answer()) == 403);
  RawClient rebound(vizor.port);
  rebound.send("POST /api/command HTTP/1.1\r\nHost: rebound.example\r\n" + rest);
  CHECK(status_of(rebound.answer()) == 421);
  // A name without a dot may read, but somebody in the network may have made it point here.
  RawClient named(vizor.port);
  named.send("POST /api/command HTTP/1.1\r\nHost: vizor\r\nOrigin: http://vizor\r\n" + rest);
  CHECK(status_of(named.answer()) == 421);
  CHECK(orders.lines().empty());
  RawClient own(vizor.port);
  own.send("POST /api/command HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\n" + rest);
  CHECK(status_of(own.answer()) == 200);
  CHECK(orders.lines().size() == 1);
}
