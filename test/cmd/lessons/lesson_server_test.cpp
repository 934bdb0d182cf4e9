#include "cmd/lessons/lesson_server.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <optional>
#include <string>

namespace graftd::sim {

namespace {

// A vizor that takes what it is given, at a clock of its own.
struct World {
  boost::asio::io_context loop;
  std::int64_t now_us = 1'800'000'000'000'000;
  std::string taken;
  bool has_room = true;
  std::size_t refused = 0;
  LessonRoom room{loop,
                  {.deliver =
                       [this](std::string documents, const std::function<void()>& done) {
                         if (!has_room) {
                           ++refused;
                           return false;
                         }
                         taken += documents;
                         boost::asio::post(loop, done);
                         return true;
                       },
                   .say = [](const graftd::viz::LogNotice&) {},
                   .now_us = [this] { return now_us; }}};

  void pass(Duration time) {
    for (const std::int64_t end = now_us + time.count(); now_us < end; now_us += 250'000) {
      loop.run_for(std::chrono::milliseconds(30));
    }
  }

  std::optional<HttpResponse> command(const std::string& body) {
    std::optional<HttpResponse> answer;
    room.command(body, [&](HttpResponse told) { answer = std::move(told); });
    return answer;
  }
};

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("the room begins with a leader, and tells of it") {
  World world;
  CHECK(has(world.taken, R"("to":"leader")"));
  CHECK(has(world.room.lessons(), R"("id":"election")"));
  CHECK_FALSE(has(world.room.lessons(), R"("seen":true)"));
}

TEST_CASE("a lesson is begun by a command") {
  World world;
  CHECK(world.command(R"({"action":"lesson","lesson":"write"})")->status == 200);
  CHECK(has(world.room.lessons(), R"("running":"write")"));
  world.pass(std::chrono::seconds(3));
  CHECK(has(world.room.lessons(), R"("seen":true)"));
  CHECK(has(world.taken, "color"));
}

TEST_CASE("what pages command real nodes is done to the cluster") {
  World world;
  const std::optional<HttpResponse> killed = world.command(R"({"action":"kill","node":"node0"})");
  CHECK(killed->status == 200);
  CHECK(killed->body == R"({"command":"kill node0","exit":0,"output":"node0 is down\n"})"
                        "\n");
  CHECK(world.command(R"({"action":"clear","node":"node0"})")->status == 200);
  CHECK(world.command(R"({"action":"cut","node":"node0","peer":"node1"})")->status == 200);
  CHECK(world.command(R"({"action":"add"})")->status == 200);
  world.pass(std::chrono::milliseconds(500));
  CHECK(has(world.taken, R"("kind":"kill")"));
  CHECK(has(world.taken, R"("node":"node3")"));
}

TEST_CASE("commands that make no sense are refused, with what would") {
  World world;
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
    CHECK(world.command(body)->status == 400);
  }
  const std::string long_value(LessonRoom::text_bytes_max + 1, 'x');
  CHECK(world.command(R"({"action":"put","key":"k","value":")" + long_value + "\"}")->status ==
        400);
}

TEST_CASE("a write is answered when it is confirmed") {
  World world;
  std::optional<HttpResponse> answer;
  world.room.command(R"({"action":"put","key":"colour","value":"green"})",
                     [&](HttpResponse told) { answer = std::move(told); });
  CHECK_FALSE(answer);
  world.pass(std::chrono::seconds(2));
  REQUIRE(answer);
  CHECK(has(answer->body, "committed"));
}

TEST_CASE("while vizor has no room the cluster stands still, and nothing is lost") {
  World world;
  world.pass(std::chrono::seconds(1));
  world.has_room = false;
  world.pass(std::chrono::seconds(3));
  CHECK(world.refused > 1);
  const std::size_t before = world.taken.size();
  world.has_room = true;
  world.pass(std::chrono::seconds(5));
  CHECK(world.taken.size() > before);
  // Every event of a node has the next number.
  CHECK(has(world.taken.substr(before), R"("node.stat")"));
}

TEST_CASE("the life of the cluster has an end, and it says so") {
  World world;
  for (std::size_t i = 0; i < LessonRoom::commands_max; ++i) {
    REQUIRE(world.command(R"({"action":"resume","node":"node0"})")->status == 200);
  }
  const HttpResponse refused = world.command(R"({"action":"resume","node":"node0"})").value();
  CHECK(refused.status == 409);
  CHECK(has(refused.body, "start it again"));
}

}  // namespace graftd::sim
