#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <doctest/doctest.h>

#include <string>

namespace graftd::viz::story {

namespace {

std::optional<Sign> sign_of(const std::string& type,
                            const std::string& details,
                            const std::string& node = "node1") {
  const auto line = parse_json(R"({"v":1,"run":"01RUN","node":")" + node +
                                   R"(","inc":3,"seq":17,"hlc":[5000000,2],"term":4,"type":")" +
                                   type + R"(","d":{)" + details + "}}",
                               {});
  REQUIRE(line);
  return read_sign(line->get_object());
}

template <class Is>
Is body_of(const std::string& type, const std::string& details) {
  const std::optional<Sign> sign = sign_of(type, details);
  REQUIRE(sign);
  REQUIRE(std::holds_alternative<Is>(sign->body));
  return std::get<Is>(sign->body);
}

}  // namespace

TEST_CASE("An event says who, when, in which cluster and term, and where its proof is") {
  const std::optional<Sign> sign = sign_of("leader.seen", R"("leader":"node0")");
  REQUIRE(sign);
  CHECK(sign->member == "node1");
  CHECK(sign->run == "01RUN");
  CHECK(sign->when == When{5'000'000, 5'000'000});
  CHECK(sign->term == 4);
  CHECK(sign->proof == "node1/3/17");
  CHECK(std::get<Follows>(sign->body).leader == "node0");
}

TEST_CASE("What was before it was told says nothing of the term of then") {
  const std::optional<Sign> slow = sign_of("node.stat", R"("sync_us_max":121410)");
  REQUIRE(slow);
  CHECK(std::get<SlowDisk>(slow->body).took_us == 121'410);
  CHECK(slow->when == When{3'878'590, 4'878'590});
  CHECK(slow->term == 0);
}

TEST_CASE("Who did not run says so when it runs again, and it began so long ago") {
  const std::optional<Sign> still = sign_of("node.stall", R"("us":4000000)");
  REQUIRE(still);
  CHECK(std::get<StoodStill>(still->body).for_us == 4'000'000);
  CHECK(still->when == When{1'000'000, 1'000'000});
}

TEST_CASE("A node says again and again whom it follows, for who has only begun to listen") {
  const auto follows = body_of<Follows>(
      "node.stat", R"("sync_us_max":90,"leader":"a","leader_us":700,"voters":["a","b"])");
  CHECK(follows.leader == "a");
  CHECK(follows.for_us == 700);
  CHECK(follows.voters == std::vector<std::string>{"a", "b"});
}

TEST_CASE("Events of nodes become signs") {
  const auto role = body_of<RoleTaken>(
      "role.change", R"("from":"candidate","to":"leader","why":"election-won","votes":["a","b"])");
  CHECK(role.role == Role::leader);
  CHECK(role.votes == std::vector<std::string>{"a", "b"});
  CHECK(body_of<RoleTaken>("role.change", R"("to":"follower","why":"quorum-lost")").why ==
        RoleTaken::Why::no_majority);
  const auto link = body_of<Connection>(
      "peer.conn",
      R"("peer":"node0","state":"unreachable","error":"127.0.0.1:12000: Connection refused")");
  CHECK_FALSE(link.up);
  CHECK(link.loss == Connection::Loss::refused);
  CHECK(body_of<Ended>("node.stop", R"("reason":"asked")").why == Ended::Why::asked);
  CHECK(body_of<ThrownAway>("log.truncate", R"("from":15,"old_last":17)").count == 3);
  CHECK(body_of<Missing>("trace.gap", R"("from":10,"to":121,"why":"queue")").events == 112);
  CHECK(body_of<MembersChanged>("config.change",
                                R"("index":9,"phase":"committed","voters":["a"],"learners":["b"])")
            .members == std::vector<std::string>{"b", "a"});
  CHECK(std::holds_alternative<Spoke>(sign_of("config.change", R"("phase":"appended")")->body));
}

TEST_CASE("A follower whose timer fires has heard nobody since it was set") {
  const std::optional<Sign> sign =
      sign_of("timer.fire", R"("timer":"election","waited_us":600000)");
  REQUIRE(sign);
  CHECK(sign->when.from_us == 4'400'000);
  CHECK(std::get<Follows>(sign->body).leader.empty());
}

TEST_CASE("A voter that answers was alive, whatever it answers") {
  const std::string answer = R"("from":"node0","kind":"PreVoteReply","mterm":2,"granted":false)";
  CHECK(body_of<VoterHeard>("msg.recv", answer).from == "node0");
}

TEST_CASE("Faults are done to members, whoever tells of them") {
  const std::optional<Sign> ordered =
      sign_of("fault.begin",
              R"("id":"f1","kind":"partition","params":{"node":"node2","peer":"*"})",
              "chaos");
  REQUIRE(ordered);
  CHECK(ordered->member.empty());
  CHECK(std::get<Fault>(ordered->body).members == std::vector<std::string>{"node2"});
  const auto told =
      body_of<Fault>("fault.begin", R"("id":"f1","kind":"partition","params":{"peer":"*"})");
  CHECK(told.begins);
  CHECK(told.members == std::vector<std::string>{"node1"});
  CHECK(body_of<Fault>("fault.end", R"("id":"f1","kind":"partition")").begins == false);
}

TEST_CASE("What a client waited for is a write when it has a place in the log") {
  const auto write =
      body_of<WriteSeen>("client.resp", R"("op":"op.node1.3.7","status":"ok","index":9,"us":3300)");
  CHECK(write.took_us == 3300);
  CHECK(std::holds_alternative<Spoke>(
      sign_of("client.resp", R"("op":"node0.3.7","status":"ok","index":9,"us":3300)")->body));
  CHECK(std::holds_alternative<Spoke>(
      sign_of("client.resp", R"("op":"op.node1.3.7","status":"ok","index":9,"val":"x")")->body));
}

TEST_CASE("Broken events are no signs, and end nothing") {
  CHECK_FALSE(sign_of("role.change", R"("to":7)"));
  CHECK_FALSE(sign_of("trace.gap", R"("from":9,"to":3)"));
  CHECK_FALSE(sign_of("op.invoke", R"("kind":"put")", "client"));
  CHECK_FALSE(read_sign({}));
  CHECK(sign_of("anything.new", ""));
}

}  // namespace graftd::viz::story
