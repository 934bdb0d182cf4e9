#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

// Signs as they are read from the logs of other programs: some clocks tell whole seconds, silence
// means nothing, and what is known late has begun before.

namespace graftd::viz::story {

namespace {

Tale etcd(const std::string& leader, const std::vector<std::string>& others) {
  Tale tale;
  tale.inferred = true;
  tale.three_nodes();
  if (leader != "node0") {
    tale.teller = Teller();
    const std::vector<std::string> all = {"node0", "node1", "node2"};
    for (const std::string& member : all) {
      tale.say(0, member, 1, Started{.had_data = false, .voters = all});
    }
    tale.lead(200, leader, 2, others);
  }
  return tale;
}

VoteAnswered refuses(const std::string& candidate,
                     VoteAnswered::Refusal why,
                     std::uint64_t lacks = 0) {
  return {.candidate = candidate, .granted = false, .refusal = why, .lacks = lacks};
}

RoleTaken gives_way(RoleTaken::Why why, const std::string& by = "") {
  return {.role = Role::follower, .why = why, .votes = {}, .by = by};
}

}  // namespace

TEST_CASE("A slow disk is told late and is the cause all the same") {
  using Refusal = VoteAnswered::Refusal;
  Tale tale = etcd("node2", {"node0", "node1"});
  tale.ask(49'520, "node0", 3);
  tale.say(49'521, "node1", 2, refuses("node0", Refusal::leader_alive));
  tale.say(48'606, "node2", 2, SlowDisk{1'600'000});
  tale.say(48'700, "node2", 2, LateHeartbeat{.to = "node1", .late_us = 1'400'000});
  tale.say(50'210, "node2", 3, gives_way(RoleTaken::Why::higher_term, "node0"));
  tale.ask(51'120, "node0", 4);
  tale.say(51'122, "node2", 4, refuses("node0", Refusal::log_behind, 7));
  tale.ask(51'999, "node1", 3);
  tale.say(52'000, "node2", 4, refuses("node1", Refusal::old_term));
  tale.ask(53'019, "node0", 5);
  tale.say(53'020, "node1", 5, refuses("node0", Refusal::log_behind, 7));
  tale.ask(54'199, "node1", 6);
  tale.say(54'200, "node0", 6, VoteAnswered{.candidate = "node1", .granted = true});
  tale.lead(54'200, "node1", 6, {"node0", "node2"});
  CHECK(tale.last() ==
        "00:00:48 The disk of node2 became slow. node1 took over after 5.6 s.\n"
        "         Writes were unavailable for 5.6 s. Four elections failed before one was won.\n"
        "         It waited 1.6 s for its disk and sent no heartbeats in that time.\n"
        "         +0.91 s  node0 requested votes. node1 refused. node1 had recently received a "
        "heartbeat from the leader.\n"
        "         +1.6 s   node2 stepped down. It saw term 3.\n"
        "         +2.5 s   Three more elections failed. node0 was seven entries behind.\n"
        "         +5.6 s   node1 became leader in term 6, with the votes of node0 and node2.\n"
        "         +5.6 s   node2 recovered as a follower of node1.\n");
  CHECK(tale.teller.ended().incidents.front().kind == "leader-disk-slow");
  CHECK_FALSE(tale.teller.ended().incidents.front().likely);
}

TEST_CASE("A process that stood still wrote nothing, then found its heartbeats late") {
  Tale tale = etcd("node0", {});
  const Connection lost{.peer = "node0", .up = false, .loss = Connection::Loss::silence};
  tale.say_in_second(46, "node2", 3, RoleTaken{.role = Role::candidate, .votes = {}, .by = {}});
  tale.say_in_second(46, "node1", 3, VoteAnswered{.candidate = "node2", .granted = true});
  tale.say_in_second(46, "node2", 3, RoleTaken{.role = Role::leader, .votes = {}, .by = {}});
  tale.say_in_second(46, "node1", 3, Follows{"node2"});
  tale.say(44'700, "node1", 2, lost).say(44'701, "node2", 2, lost);
  tale.say(44'702, "node0", 2, LateHeartbeat{.to = "node1", .late_us = 4'889'000});
  tale.say_in_second(49, "node0", 3, gives_way(RoleTaken::Why::higher_term));
  tale.say_in_second(49, "node0", 3, Follows{"node2"});
  const Incident incident = tale.teller.ended().incidents.front();
  CHECK(to_text(incident.head) ==
        "node0 was paused for 4.9 s. node2 took over after 1.3 to 2.3 s.");
  CHECK(incident.likely);
  CHECK(incident.to);
  CHECK(to_text(incident.cause) ==
        "Likely its process was suspended or starved of CPU: it logged nothing, then resumed.");
}

TEST_CASE("Two of three killed, one after the other: each has its time") {
  Tale tale = etcd("node2", {"node0", "node1"});
  const auto broke = Connection::Loss::broke_off;
  tale.loses(66'912, "node1", "node0", broke).loses(66'912, "node2", "node0", broke);
  tale.loses(67'915, "node2", "node1", broke);
  tale.say_in_second(69, "node2", 2, gives_way(RoleTaken::Why::no_majority));
  tale.say_in_second(71, "node2", 3, RoleTaken{.role = Role::candidate, .votes = {}, .by = {}});
  tale.say(72'987, "node0", 2, Started{.had_data = true});
  tale.say_in_second(73, "node2", 5, RoleTaken{.role = Role::candidate, .votes = {}, .by = {}});
  tale.say_in_second(73, "node2", 5, RoleTaken{.role = Role::leader, .votes = {}, .by = {}});
  tale.say_in_second(73, "node0", 5, Follows{"node2"});
  tale.say(76'980, "node1", 2, Started{.had_data = true}).say(77'000, "node1", 5, Follows{"node2"});
  const Story story = tale.teller.ended();
  REQUIRE(story.incidents.size() == 3);
  const Incident& majority = story.incidents.at(0);
  CHECK(to_text(majority.head) ==
        "Two of three nodes were down. Writes were unavailable for 5 to 6 s.");
  CHECK(majority.members == std::vector<std::string>{"node1", "node0"});
  CHECK(majority.leader == "node2");
  CHECK(majority.term == 5);
  CHECK(to_text(story.incidents.at(1).head) == "node0 was down for 6 to 7 s.");
}

TEST_CASE("A killed leader whose log is missing is known by what the others say") {
  Tale tale;
  tale.inferred = true;
  tale.say(0, "node1", 2, Follows{"node0"}).say(0, "node2", 2, Follows{"node0"});
  tale.loses(60'000, "node1", "node0", Connection::Loss::broke_off);
  tale.loses(60'000, "node2", "node0", Connection::Loss::broke_off);
  tale.ask(61'090, "node2", 3).lead(61'100, "node2", 3, {"node1"});
  const Story story = tale.teller.ended();
  REQUIRE(story.incidents.size() == 1);
  CHECK(to_text(story.incidents.front().head) == "node0 stopped. node2 took over after 1.1 s.");
  CHECK(Tale::head(story.now) == "node0 was down. node2 was the leader.");
}

}  // namespace graftd::viz::story
