#include "viz/server/lesson_cluster.hpp"

#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <memory>
#include <string>

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

namespace {

// Has one lesson, tells one event, and repeats what it is commanded.
class FakeLessonCluster final : public LessonCluster {
 public:
  explicit FakeLessonCluster(const viz::sources::Env& env) {
    env.deliver(event_batch("node0", 1, 1), [] {});
  }

  std::string lessons_json() const override { return R"({"lessons":[{"id":"one"}]})"; }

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

TEST_CASE("pages command the cluster of the lessons, and its events come into the record") {
  const TestServer server(with_lessons());
  CHECK(wait_for_events(server, 1));
  CHECK(body_of(server.get("/api/lessons")) == R"({"lessons":[{"id":"one"}]})"
                                               "\n");
  CHECK(body_of(server.post("/api/command", R"({"action":"add"})")) == R"({"action":"add"})"
                                                                       "\n");
  CHECK(status_of(server.get("/api/command")) == 405);
}

TEST_CASE("without lessons vizor says how to begin them, and takes no commands") {
  const TestServer server;
  CHECK(body_of(server.get("/api/lessons")).find("graftd vizor lessons") != std::string::npos);
  CHECK(status_of(server.post("/api/command", R"({"action":"add"})")) == 403);
}
