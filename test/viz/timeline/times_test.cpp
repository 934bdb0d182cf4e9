// How long something lasted, and to which incident it belongs.
#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::story {

TEST_CASE("A leader stood still from when it was missed until it spoke again") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.wait(18'000, {"node1", "node2"});
  tale.say(9'900, "node1", 2, Follows{});
  tale.ask(10'398, "node1", 3).lead(10'400, "node1", 3, {"node2"});
  tale.say(18'900, "node0", 3, Follows{"node1"});
  CHECK(tale.last().find("node0 was paused for 9.0 s. node1 took over after 0.50 s.") !=
        std::string::npos);
}

TEST_CASE("Since when a follower stood still is known to a second") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.wait(12'000, {"node0", "node1"});
  tale.say(12'700, "node2", 2, Spoke{}).say(12'701, "node2", 2, Follows{"node0"});
  tale.wait(20'000);
  CHECK(tale.last().find("node2 was paused for 2.7 to 3.7 s. node0 remained the leader.") !=
        std::string::npos);
}

TEST_CASE("An entry that was thrown away belongs to one incident") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  const auto cut_off = [&](std::int64_t ms, const std::string& id, bool begins) {
    tale.say(
        ms,
        "",
        0,
        Fault{.begins = begins, .id = id, .kind = "isolate", .text = {}, .members = {"node2"}});
  };
  cut_off(10'000, "f1", true);
  cut_off(11'000, "f1", false);
  cut_off(13'000, "f2", true);
  cut_off(15'000, "f2", false);
  tale.say(15'100, "node2", 2, ThrownAway{.first = 7, .count = 1});
  tale.wait(20'000);
  const Story story = tale.teller.ended();
  REQUIRE(story.incidents.size() == 3);  // with the first election
  CHECK(to_text(story.incidents.at(0).cost).find("truncated") != std::string::npos);
  CHECK(to_text(story.incidents.at(1).cost).find("truncated") == std::string::npos);
}

TEST_CASE("Without a majority the leader leads on for a moment") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  for (const char* peer : {"node1", "node2"}) {
    tale.loses(10'000, "node0", peer);
  }
  tale.say(10'970, "node0", 2, becomes(Role::follower, RoleTaken::Why::no_majority));
  tale.wait(14'000, {"node0"});
  const Incident incident = tale.live(14'000).incidents.front();
  CHECK(to_text(incident.head) == "Two of three nodes are down.");
  CHECK(to_text(incident.cost) == "Writes have been unavailable for 4.0 s.");
}

TEST_CASE("Who joins is known by the first list that is heard") {
  Tale tale;
  tale.say(0, "node0", 2, Follows{"node0"}).say(0, "node1", 2, Follows{"node0"});
  const std::vector<std::string> two = {"node0", "node1"};
  MembersChanged joins;
  joins.members = {"node2", "node0", "node1"};
  joins.voters = two;
  joins.index = 9;
  joins.adds = true;
  tale.wait(5'000, two).say(5'000, "node0", 2, joins).say(5'001, "node1", 2, joins);
  CHECK(to_text(tale.live(5'100).incidents.front().head) == "node2 joined.");
}

}  // namespace graftd::viz::story
