#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::story {

TEST_CASE("Who founded the cluster, and who joined") {
  Tale tale;
  tale.say(0, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  tale.lead(900, "node0", 2, {});
  tale.say(1'200,
           "node0",
           2,
           MembersChanged{.added = {"node1"},
                          .promoted = {},
                          .removed = {},
                          .voters = {"node0", "node1"},
                          .members = {}});
  tale.say(1'500,
           "node0",
           2,
           MembersChanged{.added = {"node2"},
                          .promoted = {},
                          .removed = {},
                          .voters = {"node0", "node1", "node2"},
                          .members = {}});
  const Story story = tale.live(3'000);
  REQUIRE(story.incidents.size() == 1);
  CHECK(to_text(story.incidents.front().head) ==
        "node0 bootstrapped the cluster. node1 and node2 joined 1.5 s later.");
  CHECK(story.incidents.front().kind == "cluster-bootstrapped");
}

namespace {

// As nodes of graftd tell it: all that belong to the cluster from the entry `index` on.
MembersChanged all_are(const std::vector<std::string>& members,
                       const std::vector<std::string>& voters,
                       std::uint64_t index) {
  MembersChanged change;
  change.members = members;
  change.voters = voters;
  change.index = index;
  return change;
}

RoleTaken asked_to_stand() {
  RoleTaken role;
  role.role = Role::candidate;
  role.why = RoleTaken::Why::asked;
  return role;
}

}  // namespace

TEST_CASE("Who joins later did not found the cluster: each time is the right one") {
  Tale tale;
  tale.say(0, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  tale.lead(100, "node0", 2, {});
  const std::vector<std::string> two = {"node0", "node1"};
  const std::vector<std::string> three = {"node0", "node1", "node2"};
  const std::vector<std::string> four = {"node0", "node1", "node2", "node3"};
  tale.say(152, "node0", 2, all_are(two, {"node0"}, 3)).say(160, "node0", 2, all_are(two, two, 4));
  tale.say(3'000, "node0", 2, all_are(three, three, 5));
  tale.say(10'000, "node0", 2, all_are(four, three, 6));
  tale.say(10'800, "node0", 2, all_are(four, four, 7));
  const Story story = tale.live(12'000);
  REQUIRE(story.incidents.size() == 2);
  CHECK(to_text(story.incidents.back().head) ==
        "node0 bootstrapped the cluster. node1 and node2 joined within 3.0 s.");
  CHECK(to_text(story.incidents.front().head) == "node3 joined.");
  CHECK(story.incidents.front().from.from_us == Tale::midnight_us + 10'000'000);
}

TEST_CASE("Who was removed does not hear the leader any more, and that is right") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  const std::vector<std::string> three = {"node0", "node1", "node2"};
  const std::vector<std::string> two = {"node0", "node2"};
  tale.say(9'000, "node0", 2, all_are(three, three, 3));
  tale.say(10'000, "node0", 2, all_are(two, two, 4));
  tale.loses(10'001, "node1", "node0", Connection::Loss::broke_off);
  tale.loses(10'001, "node0", "node1", Connection::Loss::broke_off);
  tale.say(10'900, "node1", 2, Follows{});
  tale.wait(19'000, {"node0", "node2"});
  CHECK(Tale::head(tale.live(18'900).now) == "All is well. node0 is the leader.");
  CHECK(to_text(tale.live(18'900).now.facts).ends_with("Both nodes are up; none may fail."));
  tale.say(19'000, "node0", 2, Transfer{.to = "node2"});
  tale.say(19'001, "node2", 3, asked_to_stand());
  tale.lead(19'003, "node2", 3, {"node0"});
  const Story story = tale.live(19'500);
  REQUIRE(story.incidents.size() == 3);
  CHECK(to_text(story.incidents.front().head) ==
        "node0 transferred leadership to node2 on request.");
  CHECK(story.incidents.front().from.from_us == Tale::midnight_us + 19'000'000);
  REQUIRE(story.reign.size() == 3);
  CHECK(story.reign.at(1).from_us == Tale::midnight_us + 19'000'000);
}

TEST_CASE("Members that are told as a list: only what is new counts, and old lists do not") {
  Tale tale;
  tale.three_nodes();
  const auto list =
      [](std::vector<std::string> voters, std::vector<std::string> members, std::uint64_t index) {
        return MembersChanged{.added = {},
                              .promoted = {},
                              .removed = {},
                              .voters = std::move(voters),
                              .members = std::move(members),
                              .index = index};
      };
  const std::vector<std::string> three = {"node0", "node1", "node2"};
  const std::vector<std::string> four = {"node0", "node1", "node2", "node3"};
  tale.wait(70'000).say(70'000, "node0", 2, list(three, four, 10));
  tale.say(70'001, "node1", 2, list(three, four, 10));
  CHECK(to_text(tale.live(70'100).incidents.front().head) == "node3 joined.");
  tale.say(70'500, "node0", 2, list(four, four, 12));
  CHECK(tale.live(71'000).incidents.size() == 2);
  CHECK(tale.live(71'000).incidents.front().rows.size() == 2);
  tale.wait(90'000).say(90'000, "node0", 2, list(three, three, 20));
  tale.say(90'100, "node3", 2, list(three, four, 10));
  const Story story = tale.live(91'000);
  CHECK(to_text(story.incidents.front().head) == "node3 was removed on request.");
  CHECK(story.incidents.size() == 3);
  CHECK(story.now.states.at(3).is == MemberState::Is::absent);
  CHECK(Tale::head(story.now) == "All is well. node0 is the leader.");
}

TEST_CASE("A follower that was down cost nothing") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'000, "node0", "node1").loses(10'000, "node2", "node1");
  CHECK(to_text(tale.live(11'000).incidents.front().head) == "node1 is down. node0 is the leader.");
  tale.wait(13'000, {"node0", "node2"})
      .say(13'200, "node1", 2, Started{.had_data = true})
      .say(13'210, "node1", 2, Follows{"node0"});
  const Incident away = tale.live(14'000).incidents.front();
  CHECK(to_text(away.head) == "node1 was down for 3.2 s. node0 remained the leader.");
  CHECK(to_text(away.cost) == "Writes continued.");
  CHECK(away.kind == "follower-unavailable");
}

TEST_CASE("When a majority is down, nothing can be confirmed") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'000, "node0", "node1").loses(11'000, "node0", "node2");
  CHECK(Tale::head(tale.live(11'100).now) == "Writes are unavailable. 2 of 3 nodes are down.");
  tale.say(
      12'500,
      "node0",
      2,
      RoleTaken{.role = Role::follower, .why = RoleTaken::Why::no_majority, .votes = {}, .by = {}});
  tale.ask(14'000, "node0", 3);
  tale.wait(16'000, {"node0"}).say(16'000, "node1", 2, Started{.had_data = true});
  tale.ask(16'700, "node0", 4).lead(16'800, "node0", 4, {"node1"});
  const Story story = tale.live(17'000);
  REQUIRE(story.incidents.size() == 2);
  CHECK(story.incidents.front().kind == "quorum-lost");
  CHECK(to_text(story.incidents.front().head) ==
        "Two of three nodes were down. Writes were unavailable for 5.8 s.");
  CHECK(story.incidents.front().leader == "node0");
}

TEST_CASE("Who goes away while too few are left is counted, too") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'000, "node0", "node1").loses(11'000, "node0", "node2");
  Fault killed;
  killed.begins = true;
  killed.id = "f1";
  killed.kind = "kill";
  killed.members = {"node0"};
  tale.say(13'000, "", 0, killed);
  CHECK(Tale::head(tale.live(14'000).now) == "Writes are unavailable. 3 of 3 nodes are down.");
  CHECK(to_text(tale.live(14'000).incidents.front().head).starts_with("All three nodes are down."));
}

TEST_CASE("Who was cut off does not say since when the leader is missing") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'000, "node1", "node0", Connection::Loss::silence);
  for (int at = 10'400; at < 19'000; at += 400) {
    tale.say(at, "node1", 2, Follows{});
  }
  tale.wait(19'000).say(19'000, "node0", 2, Transfer{.to = "node2"});
  tale.say(19'001, "node2", 3, asked_to_stand());
  tale.lead(19'003, "node2", 3, {"node0"});
  const Story story = tale.live(19'100);
  CHECK(to_text(story.incidents.front().head) ==
        "node0 transferred leadership to node2 on request.");
  CHECK(story.incidents.front().from.from_us == Tale::midnight_us + 19'000'000);
}

TEST_CASE("What clients saw tells what an incident cost, and how a quiet stretch was") {
  Tale tale;
  tale.three_nodes();
  for (int i = 0; i < 240; ++i) {
    tale.say(1'000 + 30 * i, "", 0, WriteSeen{.took_us = i % 2 == 0 ? 2'000 : 5'000});
  }
  tale.wait(10'000).loses(10'000, "node1", "node0").loses(10'000, "node2", "node0");
  tale.ask(10'035, "node2", 3).lead(10'036, "node2", 3, {"node1"});
  tale.say(10'010, "", 0, WriteSeen{.took_us = 170'000});
  const Story story = tale.live(11'000);
  CHECK(to_text(story.incidents.front().cost) == "Writes waited 0.17 s at most; none was lost.");
  REQUIRE(story.quiet.size() == 1);
  CHECK(to_text(story.quiet.front().text) ==
        "No incidents for 9.8 s. 240 writes, p50 latency 2 ms.");
}

TEST_CASE("One write is no half of several") {
  Tale tale;
  tale.three_nodes().say(2'000, "", 0, WriteSeen{.took_us = 4'000}).wait(9'000);
  CHECK(to_text(tale.live(9'000).quiet.front().text).ends_with("One write, latency 4 ms."));
}

TEST_CASE("Quiet stretches lie between the incidents, and who led is told as a line") {
  Tale tale;
  tale.three_nodes();
  tale.wait(75'000).say(75'000, "node0", 2, Transfer{.to = "node1"});
  tale.say(75'001,
           "node1",
           3,
           RoleTaken{.role = Role::candidate, .why = RoleTaken::Why::asked, .votes = {}, .by = {}});
  tale.lead(75'002, "node1", 3, {"node0", "node2"});
  const Story story = tale.wait(675'000).live(675'003);
  REQUIRE(story.quiet.size() == 2);
  CHECK(to_text(story.quiet.at(0).text) == "No incidents for 10 minutes.");
  CHECK(to_text(story.quiet.at(1).text) == "No incidents for 75 s.");
  REQUIRE(story.reign.size() == 3);
  CHECK(story.reign.at(0).leader == "node0");
  CHECK(story.reign.at(1).leader.empty());
  CHECK(story.reign.at(1).to_us - story.reign.at(1).from_us == 2'000);
  CHECK(story.reign.at(2).leader == "node1");
  CHECK(story.reign.at(2).to_us == Tale::midnight_us + 675'003'000);
}

}  // namespace graftd::viz::story
