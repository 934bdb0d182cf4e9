#include "viz/server/lesson_cluster.hpp"

#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <memory>
#include <string>

// Tests how the server connects the web UI to the simulated cluster of the lessons.

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

namespace {

// A LessonCluster that offers one lesson, emits one event and echoes every command.
class FakeLessonCluster final : public LessonCluster {
 public:
  explicit FakeLessonCluster(const viz::sources::Env& env) {
    env.deliver(event_batch("node0", 1, 1), [] {});
  }

  std::string lessons_json() const override { return R"({"lessons":[{"id":"one"}]})"; }

  void read_store(http::Request request, const Responder& respond) override {
    respond(http::json_response(200, request.query));
  }

  void handle_command(std::string_view body, const Responder& respond) override {
    respond(http::json_response(200, std::string(body)));
  }
};

Options with_lessons() {
  Options options;
  options.make_lesson_cluster = [](boost::asio::io_context&, const viz::sources::Env& env) {
    return std::make_unique<FakeLessonCluster>(env);
  };
  return options;
}

}  // namespace

TEST_CASE("commands reach the lesson cluster, and its events reach the event log") {
  const TestServer server(with_lessons());
  CHECK(wait_for_events(server, 1));
  CHECK(body_of(server.post("/api/store", R"({"method":"GET","target":"/v1/kv?7"})")) == "7\n");
  CHECK(body_of(server.get("/api/lessons")) == R"({"lessons":[{"id":"one"}]})"
                                               "\n");
  CHECK(body_of(server.post("/api/command", R"({"action":"add"})")) == R"({"action":"add"})"
                                                                       "\n");
  CHECK(status_of(server.get("/api/command")) == 405);
}

TEST_CASE("the linked lessons have their own events, and enable no command on real nodes") {
  const TestServer server({.linked_lessons = with_lessons().make_lesson_cluster});
  CHECK(body_of(server.get("/lessons/")) == body_of(server.get("/")));
  CHECK(body_of(server.post("/lessons/api/command", "{}")) == "{}\n");
  CHECK(body_of(server.get("/lessons/api/lessons")).find("one") != std::string::npos);
  CHECK(status_of(server.post("/lessons/ingest", event_batch("node0", 1, 1))) == 404);
  CHECK(status_of(server.get("/lessons/lessons/")) == 404);
  CHECK(status_of(server.post("/api/command", "{}")) == 403);
  CHECK(body_of(server.get("/api/events")) == "[]\n");
}

TEST_CASE("without lessons, vizor explains how to start them and rejects commands") {
  const TestServer server;
  CHECK(body_of(server.get("/api/lessons")).find("graftd vizor lessons") != std::string::npos);
  CHECK(status_of(server.post("/api/command", R"({"action":"add"})")) == 403);
}
