#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

#include <random>

namespace graftd::viz::story {

namespace {

// Anything that a log can say, in any order.
Body any_body(std::mt19937& random, const std::string& other) {
  const auto below = [&](unsigned limit) { return random() % limit; };
  switch (below(12)) {
    case 0:
      return Started{.had_data = below(2) == 0, .voters = {other}};
    case 1:
      return Ended{};
    case 2:
      return Follows{below(3) == 0 ? "" : other};
    case 3:
      return VoteAnswered{.candidate = other, .granted = below(2) == 0};
    case 4:
      return Connection{
          .peer = other, .up = below(2) == 0, .loss = static_cast<Connection::Loss>(below(5))};
    case 5:
      return Transfer{.to = other};
    case 6:
      return MembersChanged{.added = {other}, .removed = {"node" + std::to_string(below(30))}};
    case 7:
      return ThrownAway{.first = 1, .count = below(9)};
    case 8:
      return SlowDisk{static_cast<std::int64_t>(below(3'000'000))};
    case 9:
      return Fault{.begins = below(2) == 0,
                   .id = std::to_string(below(99)),
                   .kind = below(2) == 0 ? "isolate" : "pause",
                   .members = {other}};
    case 10:
      return Missing{below(1000)};
    default:
      return RoleTaken{.role = static_cast<Role>(below(5)),
                       .why = static_cast<RoleTaken::Why>(below(8))};
  }
}

}  // namespace

TEST_CASE("Whatever comes, the story stays within its limits and fits together") {
  const Limits limits{.members = 5, .incidents = 20, .rows = 8};
  std::mt19937 random(7);
  for (int run = 0; run < 20; ++run) {
    Tale tale(limits);
    std::int64_t ms = 0;
    for (int i = 0; i < 3000; ++i) {
      ms += static_cast<std::int64_t>(random() % 2 == 0 ? random() % 20 : random() % 2000);
      const auto late = static_cast<std::int64_t>(random() % 5 == 0 ? random() % 15'000 : 0);
      const auto name = [&] { return "node" + std::to_string(random() % 9); };
      tale.inferred = run % 2 == 0;
      tale.say(
          std::max<std::int64_t>(0, ms - late), name(), random() % 50, any_body(random, name()));
    }
    for (const Story& story : {tale.live(ms + 1000), tale.teller.ended()}) {
      CHECK(story.members.size() <= limits.members);
      CHECK(story.incidents.size() <= limits.incidents);
      CHECK(story.now.states.size() == story.members.size());
      for (const Incident& incident : story.incidents) {
        CHECK(incident.rows.size() <= limits.rows);
        CHECK(incident.before.size() == story.members.size());
        CHECK_FALSE(to_text(incident.head).empty());
        for (const Row& row : incident.rows) {
          CHECK(row.states.size() == story.members.size());
        }
      }
      CHECK_FALSE(to_json(story).empty());
    }
  }
}

TEST_CASE("Members that were removed make room for others") {
  Tale tale({.members = 3});
  tale.three_nodes().wait(10'000);
  const std::vector<std::string> later = {"node0", "node1", "node3"};
  tale.say(10'000,
           "node0",
           2,
           MembersChanged{.added = {}, .voters = later, .members = later, .index = 5});
  tale.wait(60'000, later);
  tale.say(60'001, "node3", 2, Follows{"node0"}).wait(90'000, later);
  CHECK(tale.live(90'000).members == later);
}

}  // namespace graftd::viz::story
