#include "viz/server/timeline_delta.hpp"

#include "test/viz/server/fixture.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;
using viz::StoryNews;

namespace {

viz::story::Incident incident(const std::string& id, const std::string& head) {
  return {.id = id, .from = {1, 1}, .kind = "leader-stopped", .head = {{.text = head}}};
}

viz::story::Story story(std::int64_t now_us, std::vector<viz::story::Incident> incidents) {
  return {.members = {"node0"},
          .now = {.at_us = now_us, .head = {{{.text = "All is well."}}}},
          .reign = {{.from_us = 1, .to_us = now_us, .leader = "node0", .term = 1}},
          .incidents = std::move(incidents),
          .quiet = {}};
}

std::vector<std::string> ids(const std::string& message) {
  const auto told = parse(message).as_object();
  CHECK(told.at("type") == "story");
  CHECK(told.at("members").as_array().size() == 1);
  CHECK(told.at("now").at("title").at(0).at(0) == "All is well.");
  std::vector<std::string> ids;
  for (const auto& one : told.at("incidents").as_array()) {
    ids.emplace_back(one.at("id").as_string());
  }
  return ids;
}

}  // namespace

TEST_CASE("a page that knows nothing gets the newest incidents, whatever their age") {
  std::vector<viz::story::Incident> all;
  for (int i = 0; i < 30; ++i) {
    all.push_back(incident("node0/1/" + std::to_string(100 - i), "It stopped."));
  }
  StoryNews news;
  CHECK(news.version() == 0);
  news.take(story(1'000'000, all));
  const auto told = ids(news.since(0));
  CHECK(told.size() == StoryNews::incidents_max);
  CHECK(told.front() == "node0/1/100");
}

TEST_CASE("then it gets what is new or changed, in one message however rarely it looks") {
  StoryNews news;
  news.take(story(1, {incident("b", "It stopped."), incident("a", "It stopped.")}));
  const std::uint64_t known = news.version();
  news.take(story(2, {incident("b", "It stopped. It is back."), incident("a", "It stopped.")}));
  news.take(story(3,
                  {incident("c", "It stopped."),
                   incident("b", "It stopped. It is back."),
                   incident("a", "It stopped.")}));
  CHECK(ids(news.since(known)) == std::vector<std::string>{"c", "b"});
  CHECK(ids(news.since(news.version())).empty());
}

TEST_CASE("that time goes by is no news, unless a text reads differently") {
  StoryNews news;
  news.take(story(1'000'000, {}));
  const std::uint64_t known = news.version();
  news.take(story(2'000'000, {}));
  CHECK(news.version() == known);
  viz::story::Story later = story(3'000'000, {});
  later.now.facts = {{.text = "For 3 s."}};
  news.take(later);
  CHECK(news.version() > known);
}

TEST_CASE("an incident that became part of another one is gone") {
  StoryNews news;
  news.take(story(1, {incident("b", "It is away."), incident("a", "It stopped.")}));
  const std::uint64_t known = news.version();
  news.take(story(2, {incident("a", "Two stopped.")}));
  CHECK(parse(news.since(known)).at("gone") == parse(R"(["b"])"));
  CHECK(parse(news.since(0)).at("gone").as_array().empty());
  CHECK(parse(news.since(news.version())).at("gone").as_array().empty());
}

TEST_CASE("the story is told to scripts, as much of it as they want") {
  const Vizor vizor;
  CHECK(parse(body_of(vizor.get("/api/story"))).at("incidents").as_array().empty());
  vizor.post("/ingest",
             event_line({.type = "role.change", .details = R"("to":"leader","votes":["node0"])"}));
  REQUIRE(holds(vizor, 1));
  const auto story = parse(body_of(vizor.get("/api/story")));
  CHECK(story.at("now").at("states").at(0).at("role") == "leader");
  CHECK(story.at("incidents").as_array().size() == 1);
  CHECK(parse(body_of(vizor.get("/api/story?n=0"))).at("incidents").as_array().empty());
  CHECK(status_of(vizor.get("/api/story?n=all")) == 400);
}
