#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::story {

namespace {

const std::vector<std::string> all = {"node0", "node1", "node2"};

// Founds another cluster, which is a cluster of one.
void found(Tale& tale, std::int64_t ms, const std::string& run) {
  tale.run = run;
  tale.say(ms, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  tale.lead(ms + 100, "node0", 2, {});
}

void join(Tale& tale, std::int64_t ms, const std::string& run, const std::string& member) {
  tale.run = run;
  tale.say(ms, member, 0, Started{.had_data = false, .voters = {}});
  tale.say(ms + 10, member, 2, Follows{"node0"});
}

using Runs = std::vector<std::pair<std::string, std::string>>;

// Who has nothing to say in its cluster still speaks once a second.
void wait(Tale& tale, std::int64_t until_ms, const Runs& runs) {
  for (std::int64_t ms = until_ms - 3'000; ms < until_ms; ms += 1'000) {
    for (const auto& [member, run] : runs) {
      tale.run = run;
      tale.say(ms, member, 0, Spoke{});
    }
  }
}

}  // namespace

TEST_CASE("After a fresh start, the terms and members of the old cluster do not count") {
  Tale tale;
  tale.run = "old";
  tale.three_nodes().wait(8'000).lead(8'500, "node1", 9, {"node0", "node2"});
  for (const std::string& member : all) {
    tale.say(9'000, member, 9, Ended{.why = Ended::Why::asked, .error = {}});
  }
  found(tale, 12'000, "new");
  CHECK(Tale::head(tale.live(12'200).now) == "All is well. node0 is the leader.");
  const Story story = tale.live(12'200);
  CHECK(story.now.level == Level::ok);
  CHECK(to_text(story.incidents.front().head) == "node0 bootstrapped the cluster.");
  CHECK(story.incidents.at(1).to);
  CHECK(story.reign.back().term == 2);
}

TEST_CASE("The same after a crash of all, as soon as the old ones are missed") {
  Tale tale;
  tale.run = "old";
  tale.three_nodes().wait(8'000).lead(8'500, "node1", 9, {"node0", "node2"});
  found(tale, 9'000, "new");
  wait(tale, 13'000, {{"node0", "new"}});
  const Story story = tale.live(13'000);
  CHECK(Tale::head(story.now) == "All is well. node0 is the leader.");
  CHECK(to_text(story.incidents.at(0).head) == "node0 was restarted.");
  CHECK(to_text(story.incidents.at(1).head) == "node0 bootstrapped the cluster.");
}

TEST_CASE("A server that founds another cluster is missed in its own, and comes back to that") {
  Tale tale;
  tale.run = "old";
  tale.three_nodes().wait(8'000).lead(8'500, "node1", 9, {"node0", "node2"});
  found(tale, 9'000, "new");
  const Runs runs = {{"node0", "new"}, {"node1", "old"}, {"node2", "old"}};
  wait(tale, 12'000, runs);
  CHECK(Tale::head(tale.live(12'000).now) == "node0 is down. node1 is the leader.");
  tale.run = "old";
  tale.say(12'100, "node0", 9, Started{.had_data = false, .voters = {}});
  tale.say(12'200, "node0", 9, Follows{"node1"});
  CHECK(Tale::head(tale.live(12'300).now) == "All is well. node1 is the leader.");
}

TEST_CASE("Who only stood still is missed no longer than that, in whatever cluster") {
  Tale tale;
  tale.run = "old";
  tale.three_nodes().wait(8'000).lead(8'500, "node1", 9, {"node0", "node2"});
  found(tale, 9'000, "new");
  wait(tale, 13'000, {{"node0", "new"}});
  CHECK(Tale::head(tale.live(13'000).now) == "All is well. node0 is the leader.");
  wait(tale, 16'000, {{"node0", "new"}, {"node1", "old"}, {"node2", "old"}});
  CHECK(Tale::head(tale.live(16'000).now) == "node0 is down. node1 is the leader.");
}

TEST_CASE("The old cluster is told of again when most of its members are back") {
  Tale tale;
  tale.run = "old";
  tale.three_nodes().wait(8'000);
  for (const std::string& member : all) {
    tale.say(9'000, member, 2, Ended{.why = Ended::Why::asked, .error = {}});
  }
  found(tale, 12'000, "new");
  tale.run = "old";
  for (const char* member : {"node1", "node2"}) {
    tale.say(20'000, member, 2, Started{.had_data = true, .voters = all});
  }
  tale.lead(21'000, "node1", 3, {"node2"});
  CHECK(Tale::head(tale.live(21'100).now) == "node0 is down. node1 is the leader.");
}

TEST_CASE("Who joins the new cluster is one of its members") {
  Tale tale;
  tale.run = "old";
  tale.three_nodes().wait(8'000);
  found(tale, 8'500, "new");
  join(tale, 8'700, "new", "node1");
  tale.say(8'800,
           "node0",
           2,
           MembersChanged{.added = {},
                          .promoted = {},
                          .removed = {},
                          .voters = {"node0", "node1"},
                          .members = {"node0", "node1"},
                          .index = 4});
  wait(tale, 12'000, {{"node0", "new"}, {"node1", "new"}});
  const Story story = tale.live(12'000);
  CHECK(Tale::head(story.now) == "All is well. node0 is the leader.");
  CHECK(story.members == all);
  CHECK(story.now.states.at(2).is == MemberState::Is::absent);
}

}  // namespace graftd::viz::story
