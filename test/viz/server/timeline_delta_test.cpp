#include "viz/server/timeline_delta.hpp"

#include "test/viz/server/fixture.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <doctest/doctest.h>

#include <string>
#include <vector>

// Tests the incremental timeline updates for UI clients, and the /api/story endpoint.

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

namespace {

viz::timeline::Incident make_incident(const std::string& id, const std::string& title) {
  return {.id = id, .from_us = 1, .kind = "leader-stopped", .title = {{.text = title}}};
}

viz::timeline::Timeline make_timeline(std::int64_t now_us,
                                      std::vector<viz::timeline::Incident> incidents) {
  return {.members = {"node0"},
          .now = {.at_us = now_us, .title = {{{.text = "All is well."}}}},
          .leaders = {{.from_us = 1, .to_us = now_us, .leader = "node0", .term = 1}},
          .incidents = std::move(incidents),
          .healthy_periods = {}};
}

// Checks the fixed fields of a timeline message and returns the IDs of its incidents.
std::vector<std::string> ids_in(const std::string& message) {
  const auto timeline_json = parse(message).as_object();
  CHECK(timeline_json.at("type") == "story");
  CHECK(timeline_json.at("members").as_array().size() == 1);
  CHECK(timeline_json.at("now").at("title").at(0).at(0) == "All is well.");
  std::vector<std::string> ids;
  for (const auto& item : timeline_json.at("incidents").as_array()) {
    ids.emplace_back(item.at("id").as_string());
  }
  return ids;
}

}  // namespace

TEST_CASE("a new client receives the newest incidents, regardless of their age") {
  std::vector<viz::timeline::Incident> incidents;
  for (int i = 0; i < 30; ++i) {
    incidents.push_back(make_incident("node0/1/" + std::to_string(100 - i), "It stopped."));
  }
  TimelineDelta delta;
  CHECK(delta.version() == 0);
  delta.update(make_timeline(1'000'000, incidents));
  const auto incident_ids = ids_in(delta.message_since(0));
  CHECK(incident_ids.size() == TimelineDelta::incidents_max);
  CHECK(incident_ids.front() == "node0/1/100");
}

TEST_CASE("a client receives all incidents added or changed since its version in one message") {
  TimelineDelta delta;
  delta.update(
      make_timeline(1, {make_incident("b", "It stopped."), make_incident("a", "It stopped.")}));
  const std::uint64_t known_version = delta.version();
  delta.update(make_timeline(
      2, {make_incident("b", "It stopped. It is back."), make_incident("a", "It stopped.")}));
  delta.update(make_timeline(3,
                             {make_incident("c", "It stopped."),
                              make_incident("b", "It stopped. It is back."),
                              make_incident("a", "It stopped.")}));
  CHECK(ids_in(delta.message_since(known_version)) == std::vector<std::string>{"c", "b"});
  CHECK(ids_in(delta.message_since(delta.version())).empty());
}

TEST_CASE("the passage of time creates a new version only if a text changes") {
  TimelineDelta delta;
  delta.update(make_timeline(1'000'000, {}));
  const std::uint64_t known_version = delta.version();
  delta.update(make_timeline(2'000'000, {}));
  CHECK(delta.version() == known_version);
  viz::timeline::Timeline later = make_timeline(3'000'000, {});
  later.now.details = {{.text = "For 3 s."}};
  delta.update(later);
  CHECK(delta.version() > known_version);
}

TEST_CASE("an incident that was merged into another is reported as removed") {
  TimelineDelta delta;
  delta.update(
      make_timeline(1, {make_incident("b", "It is away."), make_incident("a", "It stopped.")}));
  const std::uint64_t known_version = delta.version();
  delta.update(make_timeline(2, {make_incident("a", "Two stopped.")}));
  CHECK(parse(delta.message_since(known_version)).at("gone") == parse(R"(["b"])"));
  CHECK(parse(delta.message_since(0)).at("gone").as_array().empty());
  CHECK(parse(delta.message_since(delta.version())).at("gone").as_array().empty());
}

TEST_CASE("an incident that newer ones have displaced is not reported as removed") {
  TimelineDelta delta;
  std::vector<viz::timeline::Incident> incidents;
  for (int i = 0; i < 30; ++i) {
    incidents.insert(incidents.begin(), make_incident(std::to_string(i), "It stopped."))->from_us =
        i;
    incidents.resize(std::min(incidents.size(), TimelineDelta::incidents_max));
    delta.update(make_timeline(100, incidents));
  }
  CHECK(parse(delta.message_since(1)).at("gone").as_array().empty());
}

TEST_CASE("a client receives only the moments that it lacks") {
  TimelineDelta delta;
  viz::timeline::Timeline timeline = make_timeline(9, {});
  const auto add_moment = [&](std::int64_t at_us) {
    timeline.moments.push_back(
        std::make_shared<viz::timeline::Moment>(viz::timeline::Moment{.mark = {at_us}}));
    delta.update(timeline);
    return delta.version();
  };
  const auto times_since = [&](std::uint64_t version) {
    const boost::json::value message = parse(delta.message_since(version));
    std::vector<std::int64_t> times;
    for (const auto& moment : message.at("moments").as_array()) {
      times.push_back(moment.at("at").as_int64());
    }
    return times;
  };
  const std::uint64_t first_version = add_moment(1);
  add_moment(2);
  const std::uint64_t last_version = add_moment(3);
  CHECK(times_since(0) == std::vector<std::int64_t>{1, 2, 3});
  CHECK(times_since(first_version) == std::vector<std::int64_t>{2, 3});
  delta.update(timeline);
  CHECK(delta.version() == last_version);
  CHECK(times_since(last_version).empty());
  timeline.moments[1] = std::make_shared<viz::timeline::Moment>(*timeline.moments[1]);
  delta.update(timeline);
  CHECK(times_since(last_version) == std::vector<std::int64_t>{2});
}

TEST_CASE("/api/story returns the timeline with at most n incidents") {
  const TestServer server;
  CHECK(parse(body_of(server.get("/api/story"))).at("incidents").as_array().empty());
  server.post("/ingest",
              event_line({.type = "role.change", .details = R"("to":"leader","votes":["node0"])"}));
  REQUIRE(wait_for_events(server, 1));
  const auto timeline = parse(body_of(server.get("/api/story")));
  CHECK(timeline.at("now").at("states").at(0).at("role") == "leader");
  CHECK(timeline.at("incidents").as_array().size() == 1);
  CHECK(parse(body_of(server.get("/api/story?n=0"))).at("incidents").as_array().empty());
  CHECK(status_of(server.get("/api/story?n=all")) == 400);
}
