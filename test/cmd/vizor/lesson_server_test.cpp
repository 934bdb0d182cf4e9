#include "cmd/vizor/lessons/lesson_server.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <optional>
#include <string>

// Tests LessonServer, which runs the simulated cluster of the Raft lessons for vizor's web UI.

namespace graftd::lessons {

namespace {

// A LessonServer connected to a fake vizor, which has a manual clock and collects the delivered
// events.
struct ServerFixture {
  boost::asio::io_context loop;
  std::int64_t now_us = 1'800'000'000'000'000;
  std::string delivered;
  bool has_capacity = true;  // If false, the fake vizor rejects deliveries.
  std::size_t rejected_deliveries = 0;
  LessonServer server{loop,
                      {.deliver =
                           [this](std::string documents, const std::function<void()>& done) {
                             if (!has_capacity) {
                               ++rejected_deliveries;
                               return false;
                             }
                             delivered += documents;
                             boost::asio::post(loop, done);
                             return true;
                           },
                       .logger = [](const viz::LogNotice&) {},
                       .now_us = [this] { return now_us; }}};

  // Advances the manual clock by `time` in steps of 250 ms, and runs the event loop at each step.
  void advance(Duration time) {
    for (const std::int64_t end = now_us + time.count(); now_us < end; now_us += 250'000) {
      loop.poll();     // Completes the previous delivery.
      loop.run_one();  // Waits for the server's timer.
    }
  }

  // Sends a command of the web UI. Returns nullopt if the server does not respond immediately.
  std::optional<http::Response> command(const std::string& body) {
    std::optional<http::Response> response;
    server.handle_command(body, [&](http::Response received) { response = std::move(received); });
    return response;
  }
};

bool contains(const std::string& text, const std::string& substring) {
  return text.find(substring) != std::string::npos;
}

}  // namespace

TEST_CASE("the simulated cluster starts with a leader and emits its events") {
  ServerFixture fixture;
  CHECK(contains(fixture.delivered, R"("to":"leader")"));
  CHECK(contains(fixture.server.lessons_json(), R"("id":"election")"));
  CHECK_FALSE(contains(fixture.server.lessons_json(), R"("times":[1)"));
}

TEST_CASE("the lesson command starts a lesson") {
  ServerFixture fixture;
  CHECK(fixture.command(R"({"action":"lesson","lesson":"write"})")->status == 200);
  CHECK(contains(fixture.server.lessons_json(), R"("running":"write")"));
  fixture.advance(std::chrono::seconds(3));
  CHECK(contains(fixture.server.lessons_json(), R"("times":[1)"));
  CHECK(contains(fixture.delivered, "color"));
}

TEST_CASE("the web UI's commands for real nodes also work on the simulated cluster") {
  ServerFixture fixture;
  const std::optional<http::Response> killed =
      fixture.command(R"({"action":"kill","node":"node0"})");
  CHECK(killed->status == 200);
  CHECK(killed->body == R"({"command":"kill node0","exit":0,"output":"node0 is down\n"})"
                        "\n");
  CHECK(fixture.command(R"({"action":"clear","node":"node0"})")->status == 200);
  CHECK(fixture.command(R"({"action":"cut","node":"node0","peer":"node1"})")->status == 200);
  CHECK(fixture.command(R"({"action":"add"})")->status == 200);
  fixture.advance(std::chrono::milliseconds(500));
  CHECK(contains(fixture.delivered, R"("kind":"kill")"));
  CHECK(contains(fixture.delivered, R"("node":"node3")"));
}

TEST_CASE("adding a node to a full cluster says that the last node joins again") {
  ServerFixture fixture;
  CHECK(contains(fixture.command(R"({"action":"add"})")->body, "node3 joins"));
  CHECK(contains(fixture.command(R"({"action":"add"})")->body, "node4 joins"));
  CHECK(contains(fixture.command(R"({"action":"add"})")->body, "node4 leaves and joins again"));
}

TEST_CASE("invalid commands are rejected with status 400") {
  ServerFixture fixture;
  for (const char* body : {"",
                           "[]",
                           "{",
                           R"({"action":"kill"})",
                           R"({"action":"kill","node":"node4"})",
                           R"({"action":"cut","node":"node0","peer":"node0"})",
                           R"({"action":"delay","node":"node0","time":"1s"})",
                           R"({"action":"lesson","lesson":"cooking"})",
                           R"({"action":"put"})"}) {
    CAPTURE(body);
    CHECK(fixture.command(body)->status == 400);
  }
  const std::string long_value(LessonServer::text_bytes_max + 1, 'x');
  CHECK(fixture.command(R"({"action":"put","key":"k","value":")" + long_value + "\"}")->status ==
        400);
}

TEST_CASE("a put command receives its response when the write is committed") {
  ServerFixture fixture;
  std::optional<http::Response> response;
  fixture.server.handle_command(R"({"action":"put","key":"colour","value":"green"})",
                                [&](http::Response received) { response = std::move(received); });
  CHECK_FALSE(response);
  fixture.advance(std::chrono::seconds(2));
  REQUIRE(response);
  CHECK(contains(response->body, "committed"));
}

TEST_CASE("event delivery is retried while vizor is overloaded, and resumes afterwards") {
  ServerFixture fixture;
  fixture.advance(std::chrono::seconds(1));
  fixture.has_capacity = false;
  fixture.advance(std::chrono::seconds(3));
  CHECK(fixture.rejected_deliveries > 1);
  const std::size_t before = fixture.delivered.size();
  fixture.has_capacity = true;
  fixture.advance(std::chrono::seconds(5));
  CHECK(fixture.delivered.size() > before);
  // The nodes' periodic events arrive again.
  CHECK(contains(fixture.delivered.substr(before), R"("node.stat")"));
}

TEST_CASE("after the command limit, the server rejects commands and asks for a restart") {
  ServerFixture fixture;
  for (std::size_t i = 0; i < LessonServer::commands_max; ++i) {
    REQUIRE(fixture.command(R"({"action":"resume","node":"node0"})")->status == 200);
  }
  const http::Response rejected = fixture.command(R"({"action":"resume","node":"node0"})").value();
  CHECK(rejected.status == 409);
  CHECK(contains(rejected.body, "restart the program"));
}

}  // namespace graftd::lessons
