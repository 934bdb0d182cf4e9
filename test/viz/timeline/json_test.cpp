#include "viz/timeline/timeline.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <doctest/doctest.h>

namespace graftd::viz::story {

TEST_CASE("In JSON plain text is a string, and what leads somewhere an object") {
  const Incident incident{
      .id = "node0/1/52",
      .from = {1'000'000, 1'000'000},
      .to = When{1'036'000, 1'036'000},
      .kind = "leader-stopped",
      .head = {{.text = "node0", .proof = {"node0/1/52"}}, {.text = " \"stopped\"."}},
      .members = {"node0"},
      .leader = "node2",
      .term = 3,
      .no_writes_us = 36'000,
      .before = {{.is = MemberState::Is::leads, .term = 2}},
      .rows = {{.at = {1'036'000, 1'036'000},
                .mark = Mark::crown,
                .member = "node2",
                .votes = {{"node1", true}},
                .states = {{.is = MemberState::Is::down, .cut_off = true}}}}};
  const Story story{.members = {"node0", "node2"},
                    .now = {.at_us = 2'000'000, .head = {{{.text = "All is well."}}}},
                    .reign = {{1'000'000, 1'036'000, "", 0}},
                    .incidents = {incident}};
  const boost::json::value told = boost::json::parse(to_json(story));
  CHECK(told.at_pointer("/leaders/0/leader").is_null());
  CHECK(told.at_pointer("/now/title/0/0") == "All is well.");
  const boost::json::value& first = told.at_pointer("/incidents/0");
  CHECK(first == boost::json::parse(to_json(incident)));
  CHECK(first.at_pointer("/title/0/ids/0") == "node0/1/52");
  CHECK(first.at_pointer("/title/1") == " \"stopped\".");
  CHECK(first.at("no_writes_ms") == 36);
  CHECK(first.at_pointer("/steps/0/icon") == "elected");
  CHECK(first.at_pointer("/steps/0/states/0/role") == "down");
  CHECK(first.at_pointer("/steps/0/states/0/partitioned") == true);
}

TEST_CASE("JSON keeps the order of its keys and replaces invalid UTF-8") {
  const Story story{.members = {"a\xff"}, .now = {.at_us = 1}};
  CHECK(to_json(story) ==
        "{\"members\":[\"a\xef\xbf\xbd\"],"
        R"("now":{"at":1,"level":"ok","title":[],"states":[]},)"
        R"("leaders":[],"incidents":[],"healthy_periods":[]})");
}

}  // namespace graftd::viz::story
