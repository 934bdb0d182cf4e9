// Since when a leader is missed, and what its own words prove of that time.
#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace graftd::viz::story {

namespace {

// node0 leads, and tells every message that it sends until then.
Tale talkative_leader(std::int64_t until_ms) {
  Tale tale;
  tale.three_nodes().wait(9'000, {"node1", "node2"});
  for (std::int64_t ms = 300; ms < until_ms; ms += 30) {
    tale.say(ms, "node0", 2, Spoke{.everything = true});
  }
  return tale;
}

// node1 misses node0 from 10.0 s on, and is elected at 10.4 s.
void elect_node1(Tale& tale) {
  tale.say(10'000, "node1", 2, Follows{});
  tale.ask(10'398, "node1", 3).lead(10'400, "node1", 3, {"node2"});
}

void return_to_node1(Tale& tale, std::int64_t ms) {
  tale.say(ms, "node0", 3, Follows{"node1"});
  tale.say(ms + 3'000, "node0", 3, Started{.had_data = true, .voters = {}});
}

// How node1 came to lead.
Incident change(const Tale& tale) {
  for (const Incident& incident : tale.teller.ended().incidents) {
    if (incident.kind.starts_with("leader-") && incident.term == 3) {
      return incident;
    }
  }
  return {};
}

std::string headline_of_change(const Tale& tale) { return to_text(change(tale).head); }

}  // namespace

TEST_CASE("A silence counts by what was usual then, also when the node tells less later") {
  Tale tale = talkative_leader(10'000);
  elect_node1(tale);
  return_to_node1(tale, 10'600);
  tale.wait(14'000);
  CHECK(headline_of_change(tale) == "node0 was paused for 0.60 s. node1 took over after 0.40 s.");
}

TEST_CASE("Who went on telling everything was cut off, also when it tells less later") {
  Tale tale = talkative_leader(10'600);
  elect_node1(tale);
  return_to_node1(tale, 10'600);
  tale.wait(14'000);
  CHECK(headline_of_change(tale).starts_with("node0 lost contact with the other nodes."));
}

TEST_CASE("Who answers others and tells nothing itself waits for its disk") {
  Tale tale = talkative_leader(9'900);
  tale.say(10'000, "node1", 2, Follows{});
  tale.say(10'390, "node1", 2, VoterHeard{"node0"});
  tale.ask(10'398, "node1", 3).lead(10'400, "node1", 3, {"node2"});
  // It is killed with all that it had to tell.
  tale.say(16'000, "node0", 3, Started{.had_data = true, .voters = {}});
  CHECK(headline_of_change(tale) == "The disk of node0 became slow. node1 took over after 0.40 s.");
  CHECK(to_text(change(tale).cause) ==
        "Likely a disk stall: it responded to other nodes but emitted no events.");
}

TEST_CASE("How silent a leader was as a follower does not excuse its silence") {
  Tale tale;
  tale.three_nodes().wait(9'000, {"node1", "node2"});
  for (std::int64_t ms = 300; ms < 8'500; ms += 400) {
    tale.say(ms, "node0", 2, Spoke{.everything = true});
  }
  tale.lead(8'500, "node0", 3, {"node1", "node2"});
  for (std::int64_t ms = 8'530; ms < 10'000; ms += 30) {
    tale.say(ms, "node0", 3, Spoke{.everything = true});
  }
  tale.say(10'000, "node1", 3, Follows{});
  tale.ask(10'298, "node1", 4).lead(10'300, "node1", 4, {"node2"});
  tale.say(10'350, "node0", 4, Follows{"node1"});
  CHECK(to_text(tale.teller.ended().incidents.front().head) ==
        "node0 was paused for 0.35 s. node1 took over after 0.30 s.");
}

TEST_CASE("Members that ask for votes in vain are an incident, though nobody ever led") {
  Tale tale;
  tale.inferred = true;
  tale.ask(10'000, "node0", 7).say(12'000, "node0", 7, Unanswered{"node1"});
  CHECK(tale.teller.ended().incidents.empty());  // one may be lost at any start
  tale.ask(17'000, "node0", 8).say(18'000, "node0", 8, RefusalHeard{"node2"});
  const Incident incident = tale.teller.ended().incidents.at(0);
  CHECK(incident.kind == "no-leader-elected");
  CHECK(to_text(incident.head) == "node0 requested votes two times in 7.0 s, and was not elected.");
  CHECK(to_text(incident.cause) == "node1 was unreachable. node2 refused.");
  tale.lead(20'000, "node2", 9, {"node0"});
  for (const Incident& it : tale.teller.ended().incidents) {
    CHECK(it.kind != "no-leader-elected");
  }
}

TEST_CASE(
    "Who is elected proves that there was a majority, also when its voters are not known yet") {
  Tale tale;
  tale.say(0, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  tale.lead(200, "node0", 2, {});
  for (const std::string joins : {"node1", "node2"}) {
    tale.say(300, joins, 2, Started{.had_data = false, .voters = {}});
    tale.say(301, joins, 2, Follows{"node0"});
  }
  tale.loses(900, "node1", "node0").loses(900, "node2", "node0");
  tale.ask(950, "node2", 3).lead(951, "node2", 3, {"node1"});
  CHECK(headline_of_change(tale) == "node0 stopped. node2 took over after 51 ms.");
}

TEST_CASE("A leader is missed when a majority misses it, and not one that was cut off itself") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.say(9'500, "node2", 2, Follows{});
  elect_node1(tale);
  CHECK(headline_of_change(tale).ends_with("node1 took over after 0.40 s."));
}

TEST_CASE("A leader that failed to hand over leads on until it is missed") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.say(9'300, "node0", 2, Transfer{.to = "node2"});
  tale.say(9'500, "node0", 2, Transfer{.to = "node2", .phase = Transfer::Phase::failed});
  elect_node1(tale);
  CHECK(headline_of_change(tale).ends_with("node1 took over after 0.40 s."));
}

TEST_CASE("A leader is gone when somebody stands for election at its request") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.say(9'990, "node2", 3, becomes(Role::candidate, RoleTaken::Why::asked))
      .say(10'000, "node1", 3, Follows{});
  tale.ask(10'398, "node1", 4).lead(10'400, "node1", 4, {"node2"});
  const Incident incident = tale.teller.ended().incidents.front();
  CHECK(to_text(incident.head) == "node0 transferred leadership to node1.");
  CHECK(incident.likely);
}

TEST_CASE("A leader without space gives way, also when it is elected again itself") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.say(9'990, "node0", 2, full_disk(true, "node0"));
  tale.say(10'000, "node0", 2, Transfer{.to = "node2"});
  tale.say(10'001, "node2", 3, becomes(Role::candidate, RoleTaken::Why::asked));
  tale.say(10'002, "node0", 3, RoleTaken{.role = Role::follower, .votes = {}, .by = {}});
  tale.ask(10'498, "node0", 4).lead(10'500, "node0", 4, {"node2"});
  CHECK(to_text(tale.teller.ended().incidents.front().head) ==
        "The disk of node0 is full. node0 was elected again after 0.50 s.");
}

TEST_CASE("Of many faults the newest are remembered") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  const auto begin = [&tale](std::int64_t ms, const std::string& id, const std::string& kind) {
    tale.say(ms,
             "node0",
             2,
             Fault{.begins = true, .id = id, .kind = kind, .text = {}, .members = {"node0"}});
  };
  for (int i = 0; i < 100; ++i) {
    begin(9'500, "f" + std::to_string(i), "delay");
  }
  begin(9'999, "disk-space", "disk-full");
  tale.say(10'000, "node0", 2, Transfer{.to = "node1"});
  tale.say(10'001, "node1", 3, becomes(Role::candidate, RoleTaken::Why::asked))
      .lead(10'005, "node1", 3, {"node0", "node2"});
  CHECK(headline_of_change(tale) ==
        "The disk of node0 is full. It transferred leadership to node1.");
}

namespace {

RoleTaken gives_up(RoleTaken::Why why) {
  RoleTaken role{.role = Role::follower, .votes = {}, .by = {}};
  role.why = why;
  return role;
}

std::size_t changes(const Tale& tale) {
  const std::vector<Incident> incidents = tale.teller.ended().incidents;
  return static_cast<std::size_t>(std::count_if(
      incidents.begin(), incidents.end(), [](const Incident& it) { return it.term == 3; }));
}

}  // namespace

TEST_CASE("What a process still says after its farewell does not bring it back") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.say(10'000, "node0", 2, Ended{.why = Ended::Why::asked, .error = {}});
  tale.say(10'003, "node0", 2, Follows{"node0"});
  tale.loses(10'010, "node1", "node0").loses(10'010, "node2", "node0");
  elect_node1(tale);
  CHECK(headline_of_change(tale) == "node0 was shut down. node1 took over after 0.40 s.");
  CHECK(changes(tale) == 1);
}

TEST_CASE("Who waits for a leader when it begins anew does not lead on") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.loses(10'000, "node1", "node0").loses(10'000, "node2", "node0");
  tale.say(10'199, "node0", 2, Follows{});  // by the length of its timer, a moment too early
  tale.say(10'200, "node0", 2, Started{.had_data = true, .voters = {}});
  elect_node1(tale);
  CHECK(headline_of_change(tale) == "node0 stopped. node1 took over after 0.40 s.");
  CHECK(changes(tale) == 1);
}

TEST_CASE("A process whose connections broke later had stood still before") {
  Tale tale = talkative_leader(10'000);
  elect_node1(tale);
  tale.loses(11'000, "node1", "node0", Connection::Loss::other);
  tale.say(12'000, "node0", 2, Started{.had_data = true, .voters = {}});
  CHECK(headline_of_change(tale) == "node0 was paused. node1 took over after 0.40 s.");
}

TEST_CASE("A leader that gave up did so before it was started again") {
  Tale tale = talkative_leader(10'000);
  tale.say(10'000, "node0", 2, gives_up(RoleTaken::Why::no_majority));
  tale.say(10'500, "node1", 2, Started{.had_data = true, .voters = {}});
  tale.ask(10'898, "node1", 3).lead(10'900, "node1", 3, {"node2"});
  tale.say(12'000, "node0", 2, Started{.had_data = true, .voters = {}});
  CHECK(headline_of_change(tale).starts_with("node0 lost contact with the other nodes."));
}

TEST_CASE("Who is elected although it was removed is removed once more") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  const MembersChanged without_it{.added = {},
                                  .promoted = {},
                                  .removed = {"node0"},
                                  .voters = {"node1", "node2"},
                                  .members = {"node1", "node2"},
                                  .index = 7};
  tale.say(9'000, "node0", 2, without_it);
  tale.ask(9'500, "node0", 3).lead(9'502, "node0", 3, {"node1", "node2"});
  tale.say(9'600, "node0", 3, without_it);
  tale.say(9'600, "node0", 3, gives_up(RoleTaken::Why::removed));
  tale.say(9'602, "node1", 3, Follows{}).ask(9'900, "node1", 4).lead(9'902, "node1", 4, {"node2"});
  CHECK(to_text(tale.teller.ended().incidents.front().head) ==
        "node0 was removed on request. node1 took over after 0.30 s.");
}

TEST_CASE("Who hears what is confirmed has found the leader that it had missed") {
  Tale tale;
  tale.three_nodes().wait(9'000);
  tale.say(8'500, "node1", 2, Follows{}).ask(8'900, "node1", 2);
  tale.say(8'910, "node1", 2, gives_up(RoleTaken::Why::unknown));
  tale.say(8'920, "node1", 2, HeardLeader{});
  tale.loses(10'000, "node1", "node0").loses(10'000, "node2", "node0");
  elect_node1(tale);
  CHECK(headline_of_change(tale) == "node0 stopped. node1 took over after 0.40 s.");
}

TEST_CASE("A majority that stood still together is one incident, with its true time") {
  Tale tale;
  tale.three_nodes().wait(9'900).wait(13'900, {"node2"});
  tale.say(10'000, "node0", 2, StoodStill{.for_us = 4'000'000});
  tale.say(10'002, "node1", 2, StoodStill{.for_us = 4'000'000});
  tale.say(
      14'010,
      "node0",
      2,
      RoleTaken{.role = Role::follower, .why = RoleTaken::Why::no_majority, .votes = {}, .by = {}});
  tale.ask(14'020, "node1", 3).lead(14'030, "node1", 3, {"node0", "node2"}).wait(18'000);
  const Story story = tale.teller.ended();
  REQUIRE(!story.incidents.empty());
  const Incident& incident = story.incidents.front();
  CHECK(to_text(incident.head) ==
        "Two of three nodes were paused. Writes were unavailable for 4.0 s.");
  CHECK(incident.leader == "node1");
  CHECK(!incident.likely);
}

// kill -9 of all three: two still hear that the first one is gone.
TEST_CASE("When all members end at once, they are one incident from then on") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.loses(10'004, "node1", "node2").loses(10'004, "node0", "node2");
  for (const Story& story : {tale.live(12'000), tale.live(16'000)}) {
    CHECK(to_text(story.incidents.front().head) == "All three nodes are unavailable.");
    CHECK(story.incidents.front().from.from_us / 1000 % 100'000 == 10'004);
    CHECK(story.incidents.at(1).kind == "first-election");
  }
  for (const std::string member : {"node0", "node1", "node2"}) {
    tale.say(16'500, member, 2, Started{.had_data = true, .voters = {}});
  }
  tale.ask(17'000, "node2", 3).lead(17'004, "node2", 3, {"node0"});
  tale.say(17'010, "node0", 3, Follows{"node2"}).say(17'010, "node1", 3, Follows{"node2"});
  const Incident over = tale.live(17'500).incidents.front();
  CHECK(over.from.from_us / 1000 % 100'000 == 10'004);
  CHECK(over.no_writes_us == 7'000'000);
}

TEST_CASE("Who listens only since a moment ago knows the leader, and since when") {
  Tale tale;
  const std::vector<std::string> all = {"node0", "node1", "node2"};
  for (const std::string& member : all) {
    tale.say(5'000, member, 7, Follows{.leader = "node2", .for_us = 3'000'000, .voters = all});
  }
  const Now now = tale.live(6'000).now;
  CHECK(Tale::head(now) == "All is well. node2 is the leader.");
  CHECK(to_text(now.facts) == "For 4.0 s, in term 7. All three nodes are up; one may fail.");
}

}  // namespace graftd::viz::story
