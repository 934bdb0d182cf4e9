#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the conversion of graftd events to timeline observations.

namespace graftd::viz::timeline {

namespace {

// Returns the observation for an event that `node` emitted at 5 s in term 4.
std::optional<Observation> observe_event(const std::string& type,
                                         const std::string& details,
                                         const std::string& node = "node1") {
  const auto line = parse_json(R"({"v":1,"run":"01RUN","node":")" + node +
                                   R"(","inc":3,"seq":17,"hlc":[5000000,2],"term":4,"type":")" +
                                   type + R"(","d":{)" + details + "}}",
                               {});
  REQUIRE(line);
  return to_observation(parse_event(line->get_object()));
}

template <class Expected>
Expected parse_body(const std::string& type, const std::string& details) {
  const std::optional<Observation> observation = observe_event(type, details);
  REQUIRE(observation);
  REQUIRE(std::holds_alternative<Expected>(observation->body));
  return std::get<Expected>(observation->body);
}

}  // namespace

TEST_CASE("An observation has the event's member, time, cluster, term and ID as evidence") {
  const std::optional<Observation> observation =
      observe_event("leader.seen", R"("leader":"node0")");
  REQUIRE(observation);
  CHECK(observation->member == "node1");
  CHECK(observation->cluster_id == "01RUN");
  CHECK(observation->when == TimeRange{5'000'000, 5'000'000});
  CHECK(observation->term == 4);
  CHECK(observation->evidence == "node1/3/17");
  CHECK(std::get<Following>(observation->body).leader == "node0");
}

TEST_CASE("An observation that is dated before its event has no term") {
  const std::optional<Observation> slow = observe_event("node.stat", R"("sync_us_max":121410)");
  REQUIRE(slow);
  CHECK(std::get<SlowDisk>(slow->body).duration_us == 121'410);
  CHECK(slow->when == TimeRange{3'878'590, 4'878'590});
  CHECK(slow->term == 0);
}

TEST_CASE("A node.stall event is dated back to the beginning of the pause") {
  const std::optional<Observation> paused = observe_event("node.stall", R"("us":4000000)");
  REQUIRE(paused);
  CHECK(std::get<Paused>(paused->body).duration_us == 4'000'000);
  CHECK(paused->when == TimeRange{1'000'000, 1'000'000});
}

TEST_CASE("node.stat repeats the leader and the voters for consumers that connect late") {
  const auto following = parse_body<Following>(
      "node.stat", R"("sync_us_max":90,"leader":"a","leader_us":700,"voters":["a","b"])");
  CHECK(following.leader == "a");
  CHECK(following.duration_us == 700);
  CHECK(following.voters == std::vector<std::string>{"a", "b"});
}

TEST_CASE("Node events are converted to the corresponding observations") {
  const auto role = parse_body<RoleChanged>(
      "role.change", R"("from":"candidate","to":"leader","why":"election-won","votes":["a","b"])");
  CHECK(role.role == Role::leader);
  CHECK(role.votes == std::vector<std::string>{"a", "b"});
  CHECK(parse_body<RoleChanged>("role.change", R"("to":"follower","why":"quorum-lost")").reason ==
        RoleChanged::Reason::quorum_lost);
  const auto connection = parse_body<Connection>(
      "peer.conn", R"("peer":"node0","state":"unreachable","error_code":"refused")");
  CHECK_FALSE(connection.up);
  CHECK(connection.loss == Connection::Loss::refused);
  CHECK(parse_body<Exited>("node.stop", R"("reason":"asked")").reason == Exited::Reason::requested);
  CHECK(parse_body<Exited>("node.stop", R"("reason":"reload")").request == Exited::Request::reload);
  CHECK(parse_body<Fault>("log", R"("code":"damaged")").kind == "damage");
  CHECK(parse_body<LogTruncated>("log.truncate", R"("from":15,"old_last":17)").count == 3);
  CHECK(parse_body<EventGap>("trace.gap", R"("from":10,"to":121,"why":"queue")").events == 112);
  CHECK(parse_body<MembershipChanged>(
            "config.change", R"("index":9,"phase":"committed","voters":["a"],"learners":["b"])")
            .members == std::vector<std::string>{"b", "a"});
  CHECK(
      std::holds_alternative<Alive>(observe_event("config.change", R"("phase":"appended")")->body));
}

TEST_CASE("An election timeout means that the follower has had no leader since the timer was set") {
  const std::optional<Observation> observation =
      observe_event("timer.fire", R"("timer":"election","waited_us":600000)");
  REQUIRE(observation);
  CHECK(observation->when.from_us == 4'400'000);
  CHECK(std::get<Following>(observation->body).leader.empty());
}

TEST_CASE("A vote reply shows that the voter was alive, even if the vote was denied") {
  const std::string reply = R"("from":"node0","kind":"PreVoteReply","mterm":2,"granted":false)";
  CHECK(parse_body<VoteReplyReceived>("msg.recv", reply).from == "node0");
}

TEST_CASE("A fault names its target members, whether the injector or the node reports it") {
  const std::optional<Observation> injected =
      observe_event("fault.begin",
                    R"("id":"f1","kind":"partition","params":{"node":"node2","peer":"*"})",
                    "chaos");
  REQUIRE(injected);
  CHECK(injected->member.empty());
  CHECK(std::get<Fault>(injected->body).members == std::vector<std::string>{"node2"});
  const auto fault =
      parse_body<Fault>("fault.begin", R"("id":"f1","kind":"partition","params":{"peer":"*"})");
  CHECK(fault.active);
  CHECK(fault.members == std::vector<std::string>{"node1"});
  CHECK(parse_body<Fault>("fault.end", R"("id":"f1","kind":"partition")").active == false);
}

TEST_CASE("client.resp yields a ClientWrite, except for reads and forwarded requests") {
  const auto write = parse_body<ClientWrite>(
      "client.resp", R"("op":"op.node1.3.7","status":"ok","index":9,"us":3300)");
  CHECK(write.duration_us == 3300);
  CHECK(std::holds_alternative<Alive>(
      observe_event("client.resp", R"("op":"node0.3.7","status":"ok","index":9,"us":3300)")->body));
  CHECK(std::holds_alternative<Alive>(
      observe_event("client.resp", R"("op":"op.node1.3.7","status":"ok","index":9,"val":"x")")
          ->body));
}

TEST_CASE("Malformed and client events yield no observation, and unknown types are accepted") {
  CHECK_FALSE(observe_event("role.change", R"("to":7)"));
  CHECK_FALSE(observe_event("trace.gap", R"("from":9,"to":3)"));
  CHECK_FALSE(observe_event("op.invoke", R"("kind":"put")", "client"));
  CHECK_FALSE(to_observation(parse_event({})));
  CHECK(observe_event("anything.new", ""));
}

}  // namespace graftd::viz::timeline
