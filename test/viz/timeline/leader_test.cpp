#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::story {

namespace {

Tale killed_leader() {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'000, "node1", "node0").loses(10'001, "node2", "node0");
  tale.ask(10'035, "node2", 3);
  tale.say(10'036, "node1", 3, VoteAnswered{.candidate = "node2", .granted = true});
  tale.lead(10'037, "node2", 3, {"node1"});
  return tale;
}

}  // namespace

TEST_CASE("The first leader is told, and a leader that is only followed is no incident") {
  Tale tale;
  tale.three_nodes();
  const Story story = tale.live(5'000);
  REQUIRE(story.incidents.size() == 1);
  CHECK(to_text(story.incidents.front()).starts_with("00:00:00 node0 won the first election.\n"));
  CHECK(Tale::head(story.now) == "All is well. node0 is the leader.");
  CHECK(to_text(story.now.facts) == "For 4.8 s, in term 2. All three nodes are up; one may fail.");

  Tale middle;
  middle.say(0, "node1", 7, Follows{"node0"}).say(1, "node2", 7, Follows{"node0"});
  CHECK(middle.live(1'000).incidents.empty());
  CHECK(Tale::head(middle.live(1'000).now) == "All is well. node0 is the leader.");
}

TEST_CASE("A leader that stopped: who took over, after how long, and what everybody was") {
  Tale tale = killed_leader();
  const Story at_once = tale.live(10'100);
  CHECK(Tale::head(at_once.now) == "node0 is down. node2 is the leader.");
  CHECK(to_text(at_once.now.facts) ==
        "It took over just now, in term 3. Writes continue, but no other node may fail until node0 "
        "is back.");
  const Incident& now = at_once.incidents.front();
  CHECK(now.kind == "leader-stopped");
  CHECK_FALSE(now.to);
  CHECK(now.leader == "node2");
  CHECK(now.term == 3);
  CHECK(now.no_writes_us == 37'000);
  CHECK(now.before.at(0).is == MemberState::Is::leads);
  CHECK(now.rows.front().states.at(0).is == MemberState::Is::down);

  tale.wait(19'000, {"node1", "node2"});
  tale.say(19'100, "node0", 2, Started{.had_data = true}).say(19'110, "node0", 3, Follows{"node2"});
  CHECK(tale.last() ==
        "00:00:10 node0 stopped. node2 took over after 37 ms.\n"
        "         Writes were unavailable for 37 ms.\n"
        "         Its process exited: two other nodes lost their connections to it.\n"
        "         +35 ms   node2 requested votes, and node1 agreed.\n"
        "         +37 ms   node2 became leader in term 3.\n"
        "         +9.1 s   node0 came back as a follower of node2.\n");
  CHECK(Tale::head(tale.live(20'000).now) == "All is well. node2 is the leader.");
}

TEST_CASE("Before anybody has won, the story says who is down and who asks for votes") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'000, "node1", "node0").loses(10'001, "node2", "node0");
  tale.ask(10'035, "node2", 3);
  const Story story = tale.live(10'036);
  CHECK(Tale::head(story.now) == "node0 is down. node2 is a candidate.");
  CHECK(story.now.level == Level::bad);
  REQUIRE(story.incidents.size() == 2);
  CHECK(story.incidents.front().leader.empty());
  CHECK(to_text(story.incidents.front().head) == "node0 stopped. No leader for 36 ms.");
}

TEST_CASE("A leader that hands over does so as asked, or because it was told to end") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.say(10'000, "node0", 2, Transfer{.to = "node2"});
  tale.say(10'002,
           "node2",
           3,
           RoleTaken{.role = Role::candidate, .why = RoleTaken::Why::asked, .votes = {}, .by = {}});
  tale.say(
      10'003,
      "node0",
      3,
      RoleTaken{.role = Role::follower, .why = RoleTaken::Why::higher_term, .votes = {}, .by = {}});
  tale.lead(10'005, "node2", 3, {"node0", "node1"});
  const Incident asked = tale.live(11'000).incidents.front();
  CHECK(to_text(asked.head) == "node0 transferred leadership to node2 on request.");
  CHECK(asked.level == Level::ok);
  CHECK_FALSE(asked.no_writes_us);

  tale.say(10'050, "node0", 3, Ended{.why = Ended::Why::asked, .error = {}});
  CHECK(to_text(tale.live(11'000).incidents.front().head) ==
        "node0 was shut down. node2 took over after 5 ms.");
}

TEST_CASE("A leader that was cut off on purpose gives up, and follows when it is back") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  const Fault cut{.begins = true, .id = "f1", .kind = "isolate", .text = {}, .members = {"node0"}};
  tale.say(10'000, "", 0, cut);
  tale.say(
      10'611,
      "node0",
      2,
      RoleTaken{.role = Role::follower, .why = RoleTaken::Why::no_majority, .votes = {}, .by = {}});
  tale.ask(10'678, "node1", 3).lead(10'680, "node1", 3, {"node2"});
  CHECK(Tale::head(tale.live(11'000).now) == "node0 is partitioned. node1 is the leader.");
  Fault healed = cut;
  healed.begins = false;
  tale.wait(18'000).say(18'000, "", 0, healed).say(18'016, "node0", 3, Follows{"node1"});
  tale.say(18'017, "node0", 3, ThrownAway{.first = 408, .count = 1});
  CHECK(tale.last() ==
        "00:00:10 node0 was partitioned. node1 took over after 0.68 s.\n"
        "         Writes were unavailable for 0.68 s. One uncommitted entry was truncated; no "
        "committed write was lost.\n"
        "         Injected fault: graftd chaos isolate.\n"
        "         +0.61 s  node0 stepped down. It had lost quorum.\n"
        "         +0.68 s  node1 became leader in term 3, with the vote of node2.\n"
        "         +8.0 s   node0 reconnected as a follower of node1. It truncated one entry that "
        "no other node had.\n");
}

TEST_CASE("A leader that does not know yet that another leads can confirm nothing") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.ask(10'600, "node1", 3).lead(10'602, "node1", 3, {"node2"});
  const Story story = tale.live(10'700);
  CHECK(Tale::head(story.now) == "node0 is partitioned. node1 is the leader.");
  CHECK(
      to_text(story.now.facts)
          .ends_with("node0 still believes it is the leader of term 2, but cannot commit writes."));
}

}  // namespace graftd::viz::story
