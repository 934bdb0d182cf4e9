#include "viz/server/lesson_cluster.hpp"

#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <memory>
#include <string>

using namespace graftd;
using namespace graftd::test;

namespace {

// Has one lesson, tells one event, and repeats what it is commanded.
class OneLesson final : public viz::Classroom {
 public:
  explicit OneLesson(const viz::SourceWorld& world) {
    world.deliver(batch("node0", 1, 1), [] {});
  }

  std::string lessons() const override { return R"({"lessons":[{"id":"one"}]})"; }

  void command(std::string_view body, const Respond& respond) override {
    respond(json_response(200, std::string(body)));
  }
};

viz::VizorOptions with_lessons() {
  viz::VizorOptions options;
  options.open_classroom = [](boost::asio::io_context&, const viz::SourceWorld& world) {
    return std::make_unique<OneLesson>(world);
  };
  return options;
}

}  // namespace

TEST_CASE("pages command the cluster of the lessons, and its events come into the record") {
  const Vizor vizor(with_lessons());
  CHECK(holds(vizor, 1));
  CHECK(body_of(vizor.get("/api/lessons")) == R"({"lessons":[{"id":"one"}]})"
                                              "\n");
  CHECK(body_of(vizor.post("/api/command", R"({"action":"add"})")) == R"({"action":"add"})"
                                                                      "\n");
  CHECK(status_of(vizor.get("/api/command")) == 405);
}

TEST_CASE("without lessons vizor says how to begin them, and takes no commands") {
  const Vizor vizor;
  CHECK(body_of(vizor.get("/api/lessons")).find("graftd vizor lessons") != std::string::npos);
  CHECK(status_of(vizor.post("/api/command", R"({"action":"add"})")) == 403);
}
