#include "test/viz/fixture.hpp"
#include "viz/eventlog/event_log.hpp"

#include <doctest/doctest.h>

#include <map>
#include <string>

using namespace graftd;
using namespace graftd::test;
using viz::Record;

namespace {

constexpr std::int64_t ms = 1000;

// Three nodes that report once a second to a record; the clock on vizor's wall is `behind_us`
// behind theirs.
struct Told {
  explicit Told(std::int64_t clock_behind_us = 0) : behind_us(clock_behind_us) {
    for (const char* node : {"node0", "node1", "node2"}) {
      tell(node, "node.start", R"("config":{"voters":["node0","node1","node2"]})");
    }
    tell("node0", "role.change", R"("to":"leader","votes":["node0","node1"])");
    tell("node1", "leader.seen", R"("leader":"node0")");
    tell("node2", "leader.seen", R"("leader":"node0")");
  }

  void tell(const std::string& node, const std::string& type, const std::string& details = "") {
    now_us += ms;
    record.take({stored({.node = node,
                         .seq = ++seqs[node],
                         .hlc_us = now_us + behind_us,
                         .type = type,
                         .term = 2,
                         .details = details})},
                now_us);
  }

  void pass(std::int64_t us, const std::string& dead = "") {
    for (const std::int64_t until_us = now_us + us; now_us < until_us;) {
      now_us += 1000 * ms - 3 * ms;
      for (const char* node : {"node0", "node1", "node2"}) {
        if (node != dead) {
          tell(node, "node.stat", R"("commit":3,"last":3,"applied":3)");
        }
      }
      record.settle(now_us);
    }
  }

  std::string head() {
    record.settle(now_us + 60 * ms);
    std::string text;
    for (const auto& sentence : record.story(now_us + 60 * ms).now.head) {
      text += (text.empty() ? "" : " ") + to_text(sentence);
    }
    return text;
  }

  std::int64_t behind_us;
  std::int64_t now_us = start_us;
  std::map<std::string, std::uint64_t> seqs;
  Record record;
};

}  // namespace

TEST_CASE("what the others say of a killed node counts at once") {
  Told told;
  told.pass(3000 * ms);
  CHECK(told.head() == "All is well. node0 is the leader.");
  for (const char* node : {"node1", "node2"}) {
    told.tell(node, "peer.conn", R"("peer":"node0","state":"down")");
    told.tell(
        node,
        "peer.conn",
        R"("peer":"node0","state":"unreachable","error":"10.0.0.1:12000: Connection refused")");
  }
  CHECK(told.head().starts_with("node0 is down."));
  const auto state = parse(told.record.state(told.now_us)).as_object();
  CHECK(state.at("nodes").at("node0").at("alive") == "silent");
  CHECK(state.at("leader").is_null());
}

TEST_CASE("silence is counted by the clocks of the nodes, whatever vizor's shows") {
  for (const std::int64_t behind_us : {std::int64_t{0}, 3'600'000 * ms, -3'600'000 * ms}) {
    CAPTURE(behind_us);
    Told told(behind_us);
    told.pass(3000 * ms);
    CHECK(told.head() == "All is well. node0 is the leader.");
    told.pass(3000 * ms, "node2");
    CHECK(told.head() == "node2 is not responding. node0 is the leader.");
  }
}

TEST_CASE("a record that has ended tells no silence") {
  Record record;
  std::uint64_t seq = 0;
  for (const char* node : {"node0", "node1", "node2"}) {
    record.replay(stored({.node = node,
                          .hlc_us = start_us + static_cast<std::int64_t>(++seq) * ms,
                          .type = "node.start",
                          .details = R"("config":{"voters":["node0","node1","node2"]})"}));
  }
  record.replay(stored({.node = "node1",
                        .seq = 2,
                        .hlc_us = start_us + 9 * ms,
                        .type = "role.change",
                        .term = 2,
                        .details = R"("to":"leader","votes":["node0","node1"])"}));
  record.end_replay();
  const auto state = parse(record.state(start_us + 3'600'000 * ms)).as_object();
  CHECK(state.at("verdict").at("text") ==
        "All was well. node1 was the leader · 3 of 3 up · 0 committed");
}

TEST_CASE("log lines of another program tell who leads, and what is new in them once") {
  viz::Ingest ingest;
  Record record;
  std::int64_t now_us = start_us;
  const auto tell = [&](const std::string& node, const std::string& fields) {
    now_us += 10 * ms;
    record.take(take(ingest,
                     log_document(node,
                                  R"({"@module":"raft","@timestamp":")" +
                                      std::to_string(now_us * 1000) + "\"," + fields + "}",
                                  static_cast<std::uint64_t>(now_us)),
                     now_us)
                    .events,
                now_us);
    record.settle(now_us + 100 * ms);
  };
  tell("a", R"("@message":"entering candidate state","term":2)");
  tell("a", R"("@message":"entering leader state","leader":{})");
  for (int i = 0; i < 5; ++i) {
    tell("a", R"("@message":"failed to contact","server-id":"b")");
  }
  const viz::story::Story story = record.story(now_us + 3'600'000 * ms);
  REQUIRE(story.members == std::vector<std::string>{"a"});
  REQUIRE(story.reign.size() == 1);
  CHECK(story.reign[0].leader == "a");
  CHECK(story.reign[0].term == 2);
  CHECK(story.now.level == viz::story::Level::ok);
}
