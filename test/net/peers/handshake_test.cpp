#include "net/peers/handshake.hpp"

#include "core/random.hpp"
#include "net/peers/outbound.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

const Identity node0{.cluster = {"A"}, .node = {"node0"}, .directory = {10}, .incarnation = {3}};
const Identity node1{.cluster = {"A"}, .node = {"node1"}, .directory = {11}, .incarnation = {1}};

Configuration both() {
  Configuration configuration;
  configuration.members[{"node0"}].directory = {10};
  configuration.members[{"node1"}].directory = {11};
  return configuration;
}

// What node0 says to node1's greeting.
std::string answer_to(const Identity& from, const NodeId& to) {
  const std::optional<Refusal> refusal = refusal_of(greeting_from(from, to), node0);
  return refusal ? refusal->why : "accepted";
}

}  // namespace

TEST_CASE("M21: of two processes with one directory an old copy never pushes the other out") {
  using Starts = std::vector<Incarnation>;
  const auto verdict = [](const Starts& linked, const Starts& newcomer, Incarnation remembered) {
    const auto greeting_with = [](const Starts& starts) {
      Identity own = node1;
      own.incarnation = starts.front();
      own.starts = starts;
      return greeting_from(own, {"node0"});
    };
    const auto refusal = refusal_beside(greeting_with(linked), greeting_with(newcomer), remembered);
    return refusal ? refusal->verdict : Verdict::accepted;
  };
  const Starts moved = {{2}, {1}};
  const Starts left_behind = {{3}, {1}};
  const Starts restarted = {{4}, {2}, {1}};
  CHECK(verdict(moved, moved, {2}) == Verdict::accepted);
  CHECK(verdict(moved, restarted, {2}) == Verdict::accepted);
  CHECK(verdict(restarted, moved, {4}) == Verdict::superseded);
  CHECK(verdict(moved, left_behind, {2}) == Verdict::refused);
  CHECK(verdict(moved, left_behind, {1}) == Verdict::refused);
  // The copy came first, or in the gap of a restart.
  CHECK(verdict(left_behind, moved, {2}) == Verdict::accepted);
  CHECK(verdict(left_behind, restarted, {2}) == Verdict::accepted);
  // It has been taken back as a learner since.
  CHECK(verdict(left_behind, restarted, {3}) == Verdict::refused);
}

TEST_CASE("a greeting survives its encoding") {
  Greeting greeting = greeting_from(node1, {"node0"});
  greeting.starts = {{7}, {3}};
  greeting.remembers = Incarnation{5};
  greeting.addresses.learn({"node1"}, {{11}, {7}, "10.0.0.1:12000", "10.0.0.1:11000"});
  std::string bytes;
  encode_greeting(greeting, bytes);
  const auto decoded = decode_greeting(bytes);
  REQUIRE(std::holds_alternative<Greeting>(decoded));
  CHECK(std::get<Greeting>(decoded) == greeting);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(
        std::holds_alternative<Refusal>(decode_greeting(std::string_view(bytes).substr(0, size))));
  }
  CHECK(std::holds_alternative<Refusal>(decode_greeting(bytes + "x")));
}

TEST_CASE("an answer survives its encoding") {
  for (const std::string_view sentence : {"", "go away"}) {
    std::string bytes;
    const Verdict verdict = sentence.empty() ? Verdict::accepted : Verdict::superseded;
    encode_answer({.verdict = verdict,
                   .refusal = std::string(sentence),
                   .cluster = {"A"},
                   .node = {"node1"},
                   .directory = {7},
                   .starts = {{2}, {1}}},
                  bytes);
    const auto decoded = decode_answer(bytes);
    REQUIRE(decoded);
    CHECK(decoded->refusal == sentence);
    CHECK(decoded->directory == DirectoryId{7});
    CHECK(decoded->verdict == verdict);
    CHECK(decoded->starts == std::vector<Incarnation>{{2}, {1}});
    CHECK(decoded->accepted() == sentence.empty());
  }
  CHECK_FALSE(decode_answer("HTTP/1.1 400 Bad Request"));
}

TEST_CASE("who speaks a later version is understood as far as that goes") {
  Greeting later = greeting_from(node1, {"node0"});
  later.speaks = wire_version + 1;
  std::string bytes;
  encode_greeting(later, bytes);
  const auto decoded = decode_greeting(bytes + "what is new in it");
  REQUIRE(std::holds_alternative<Greeting>(decoded));
  CHECK(std::get<Greeting>(decoded) == later);

  std::string answer;
  encode_answer({.cluster = {"A"}, .node = {"node1"}, .speaks = wire_version + 1}, answer);
  const auto read = decode_answer(answer + "what is new in it");
  REQUIRE(read);
  CHECK(read->speaks == wire_version + 1);
}

TEST_CASE("who speaks too old a version is refused with both versions") {
  std::string bytes;
  encode_greeting(greeting_from(node1, {"node0"}), bytes);
  bytes[12] = 2;
  const auto decoded = decode_greeting(bytes);
  REQUIRE(std::holds_alternative<Refusal>(decoded));
  CHECK(std::get<Refusal>(decoded).why.find("versions: 2 and 7 to 7") != std::string::npos);
}

TEST_CASE("ids that would spoil a log line are malformed") {
  for (const std::string& id : {std::string(), std::string("a\nb"), std::string(300, 'x')}) {
    std::string bytes;
    Identity odd = node1;
    odd.node.text = id;
    encode_greeting(greeting_from(odd, {"node0"}), bytes);
    CHECK(std::holds_alternative<Refusal>(decode_greeting(bytes)));
  }
}

TEST_CASE("a greeting is accepted from a member, and from a server not known yet") {
  CHECK(answer_to(node1, {"node0"}) == "accepted");
  Identity joiner = node1;
  joiner.node = {"node7"};
  CHECK(answer_to(joiner, {"node0"}) == "accepted");
}

TEST_CASE("M16: only what is counted has to come from the directory that is a member") {
  const auto counts = [](const MessageBody& body, const NodeId& from, DirectoryId directory) {
    return !counts_for_nothing(body, from, directory, both());
  };
  for (const MessageBody& body : {MessageBody(AppendReply{}), MessageBody(VoteReply{})}) {
    CHECK(counts(body, {"node1"}, {11}));
    CHECK(counts(body, {"node1"}, {}));
    CHECK(counts(body, {"node7"}, {70}));
    CHECK_FALSE(counts(body, {"node1"}, {12}));
  }
  for (const MessageBody& body : {MessageBody(AppendRequest{}),
                                  MessageBody(VoteRequest{}),
                                  MessageBody(TimeoutNow{}),
                                  MessageBody(ForwardRequest{}),
                                  MessageBody(ForwardReply{})}) {
    CHECK(counts(body, {"node1"}, {12}));
  }
}

TEST_CASE("M15: a greeting is refused with a sentence that names both sides") {
  Identity foreign = node1;
  foreign.cluster = {"B"};
  CHECK(answer_to(foreign, {"node0"}) ==
        "node1 belongs to cluster B, but node0 to cluster A, and both keep running; if node0 "
        "merely reuses the address of a member of the other cluster, give it another -raddr; if it "
        "is that member, start it with -join and a new, empty data directory");
  CHECK(answer_to(foreign, {"node2"}) ==
        "node1 belongs to cluster B, but node0 to cluster A; check the addresses");
  CHECK(answer_to(node1, {"node2"}) == "node1 expected node2, but found node0 at its address");
  CHECK(answer_to(node0, {"node0"}) == "two servers have the ID node0; give each its own -id");
}

}  // namespace graftd
