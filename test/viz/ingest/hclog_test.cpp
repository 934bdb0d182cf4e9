#include "viz/ingest/hclog.hpp"

#include "test/viz/fixture.hpp"
#include "viz/eventlog/event_log.hpp"
#include "viz/ingest/ingest.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests how roles, terms and indexes are inferred from the hclog output of hashicorp/raft.

using namespace graftd::viz::ingest;
using namespace graftd;
using namespace graftd::test;

namespace {

// Returns the recorded log of one node of the original Go demo as one Logstash batch.
std::string logstash_batch(const std::string& node) {
  std::string body = "[";
  std::uint64_t offset = 0;
  for (const std::string& line : split_lines(read_fixture("hclog/" + node + ".jsonl"))) {
    offset += line.size();
    body += body.size() > 1 ? "," : "";
    body += log_document(node, line, offset);
  }
  return body + "]";
}

// Feeds hashicorp/raft log lines, 1 ms apart, through an Ingester into an EventLog.
struct HclogFixture {
  void add_line(const std::string& node,
                const std::string& message,
                const std::string& fields = {}) {
    const std::string line = R"({"@message":")" + message + R"(","@module":"raft","@timestamp":")" +
                             std::to_string(1'700'000'000'000'000'000 + ++count * 1'000'000) +
                             "\"" + (fields.empty() ? "" : "," + fields) + "}";
    event_log.add(ingester.ingest_body(line, "", node, start_us + count * 1000).events,
                  start_us + count * 1000);
    event_log.flush_ordered(start_us + count * 1000 + 100'000);
  }

  const viz::eventlog::NodeState& node(const std::string& name) const {
    return event_log.view().nodes().at(name);
  }

  boost::json::object last_event() const {
    return parse(event_log.journal().at(event_log.journal().next() - 1).json).as_object();
  }

  Ingester ingester;
  viz::eventlog::EventLog event_log;
  std::int64_t count = 0;
};

std::string health_text(const viz::eventlog::EventLog& event_log, std::int64_t now_us) {
  return std::string(parse(event_log.health_json_at(now_us)).at("verdict").at("text").as_string());
}

}  // namespace

TEST_CASE("the three logs of the original Go demo yield three nodes with roles and terms") {
  Ingester ingester;
  viz::eventlog::EventLog event_log;
  for (const char* node : {"node0", "node1", "node2"}) {
    IngestResult result = ingest_plain(ingester, logstash_batch(node), start_us);
    CHECK(result.malformed + result.duplicate == 0);
    event_log.add(std::move(result.events), start_us);
  }
  event_log.flush_ordered(start_us + 3'000'000);
  CHECK(event_log.journal().next() == 125);
  const auto& nodes = event_log.view().nodes();
  REQUIRE(nodes.size() == 3);
  for (const auto& entry : nodes) {
    const std::string& name = entry.first;
    const viz::eventlog::NodeState& node = entry.second;
    CAPTURE(name);  // clang 14 cannot capture a structured binding.
    CHECK(node.term == 2);
    CHECK(node.inferred);
    CHECK(node.leader == "node0");
    CHECK(node.stopped);
    CHECK(node.role == (name == "node0" ? "leader" : "follower"));
    CHECK(node.commit_index == 6);
  }
  CHECK(nodes.at("node1").last_index == 7);
  CHECK(event_log.view().voters().size() == 3);
  CHECK(event_log.view().violations().empty());
  CHECK(health_text(event_log, start_us) ==
        "Writes are unavailable. 3 of 3 nodes are down · 0 of 3 up · 6 committed");
}

TEST_CASE("the leader of the running Go demo is identified") {
  Ingester ingester;
  viz::eventlog::EventLog event_log;
  for (const char* line : {R"({"@message":"entering candidate state","@module":"raft",)"
                           R"("@timestamp":"1648111504000000001","node":{},"term":3})",
                           R"({"@message":"election won","@module":"raft",)"
                           R"("@timestamp":"1648111504000000002","tally":2})",
                           R"({"@message":"entering leader state","@module":"raft",)"
                           R"("@timestamp":"1648111504000000003","leader":{}})"}) {
    event_log.add(ingester.ingest_body(line, "", "node2", start_us).events, start_us);
  }
  event_log.flush_ordered(start_us + 100'000);
  CHECK(event_log.view().nodes().at("node2").role == "leader");
  CHECK(health_text(event_log, start_us + 5'000'000) ==
        "All is well. node2 is the leader · 1 of 1 up · 0 committed");
}

TEST_CASE("state that is derived from a log message is marked as inferred") {
  Ingester ingester;
  const auto result = ingester.ingest_body(
      R"({"@message":"entering follower state","@module":"raft","leader":"10.0.0.1:12000"})",
      "",
      "node1",
      start_us);
  const auto object = parse(result.events.at(0).json).as_object();
  CHECK(object.at("inferred").at("role") == "follower");
  CHECK(object.at("inferred").at("leader") == "10.0.0.1:12000");
}

TEST_CASE("Consul's log yields the leader, its term and the snapshot index") {
  // Lines in the hclog format of hashicorp/raft 1.7, where server IDs differ from node names.
  const auto line = [](const std::string& message, int second, const std::string& fields) {
    return R"({"@level":"debug","@message":")" + message +
           R"(","@module":"agent.server.raft","@timestamp":"2023-11-14T22:13:)" +
           std::to_string(second) + R"(.000000Z")" + fields + "}";
  };
  const std::string id = R"("7a1b")";
  Ingester ingester;
  viz::eventlog::EventLog event_log;
  const auto add_line = [&](const std::string& node, const std::string& text) {
    event_log.add(ingester.ingest_body(text, "", node, start_us).events, start_us);
  };
  add_line("consul1",
           line("initial configuration",
                10,
                R"(,"index":1,"servers":"[{Suffrage:Voter ID:7a1b Address:10.0.0.1:8300}]")"));
  add_line("consul1", line("entering candidate state", 11, R"(,"node":{},"term":4)"));
  add_line("consul1", line("voting for self", 12, R"(,"term":4,"id":)" + id));
  add_line("consul1", line("calculated votes needed", 13, R"(,"needed":2,"term":4)"));
  add_line("consul1", line("vote granted", 14, R"(,"from":"9c2d","term":4,"tally":2)"));
  add_line("consul1", line("election won", 15, R"(,"term":4,"tally":2)"));
  add_line("consul1", line("entering leader state", 16, R"(,"leader":{})"));
  add_line("consul1", line("starting snapshot up to", 17, R"(,"index":8192)"));
  add_line("consul2",
           line("entering follower state",
                18,
                R"(,"follower":{},"leader-address":"10.0.0.1:8300","leader-id":)" + id));
  add_line("consul3",
           line("entering follower state", 18, R"(,"follower":{},"leader":"10.0.0.1:8300")"));
  add_line("consul3", line("Election timeout reached, restarting election", 19, ""));
  add_line("consul3", line("clearing log suffix", 20, R"(,"from":8190,"to":8195)"));
  event_log.flush_ordered(start_us + 3'000'000);
  const auto& nodes = event_log.view().nodes();
  REQUIRE(nodes.size() == 3);
  CHECK(nodes.at("consul1").role == "leader");
  CHECK(nodes.at("consul1").term == 4);
  CHECK(nodes.at("consul1").vote == "consul1");
  CHECK(nodes.at("consul1").commit_index == 8192);
  CHECK(nodes.at("consul1").applied_index == 8192);
  CHECK(nodes.at("consul1").inferred);
  CHECK(nodes.at("consul2").leader == "consul1");
  CHECK(nodes.at("consul3").leader == "consul1");
  CHECK(nodes.at("consul3").last_index == 8189);
  CHECK(health_text(event_log, start_us) ==
        "All is well. consul1 is the leader · 3 of 3 up · 8192 committed");
}

TEST_CASE("in a partial log, messages that only a leader writes identify the leader") {
  Ingester ingester;
  const auto change_of = [&](const std::string& message) {
    const std::string text =
        R"({"@message":")" + message + R"(","@module":"storage.raft","@level":"warn"})";
    return ingester.ingest_body(text, "", "vault1", start_us).events.at(0).change;
  };
  CHECK(change_of("failed to contact").role == "leader");
  CHECK(change_of("updating configuration").leader == "vault1");
  CHECK(change_of("added peer, starting replication").role == "leader");
  // Replication goroutines may still log these messages after the leader has stepped down.
  CHECK_FALSE(change_of("failed to heartbeat to").role);
  CHECK_FALSE(change_of("aborting pipeline replication").role);
}

TEST_CASE("a snapshot does not lower the known commit and applied indexes") {
  Ingester ingester;
  viz::eventlog::EventLog event_log;
  for (const char* line :
       {R"({"@message":"raft","@module":"raft","@timestamp":"1648111504000000001",)"
        R"("raft-state":{"commitIndex":9,"lastApplied":9,"currentTerm":2,"state":"Follower"}})",
        R"({"@message":"snapshot complete up to","@module":"raft",)"
        R"("@timestamp":"1648111504000000002","index":7})"}) {
    event_log.add(ingester.ingest_body(line, "", "node2", start_us).events, start_us);
  }
  event_log.flush_ordered(start_us + 100'000);
  CHECK(event_log.view().nodes().at("node2").commit_index == 9);
  CHECK(event_log.view().nodes().at("node2").applied_index == 9);
}

TEST_CASE("a node whose log is idle for hours is not considered down") {
  HclogFixture logs;
  logs.add_line("a", "entering candidate state", R"("term":2)");
  logs.add_line("a", "entering leader state");
  constexpr std::int64_t hours_us = 10'000'000'000;
  CHECK(health_text(logs.event_log, start_us + hours_us) ==
        "All is well. a is the leader · 1 of 1 up · 0 committed");
}

TEST_CASE("a log line about another node becomes an event of that node") {
  HclogFixture logs;
  logs.add_line("b", "entering follower state", R"("leader":"")");
  logs.add_line("a", "entering candidate state", R"("term":2)");
  const auto before = logs.event_log.journal().next();
  SUBCASE("a vote") {
    logs.add_line("a", "vote granted", R"("from":"b","term":2,"tally":2)");
    CHECK(logs.node("b").vote == "a");
    CHECK(logs.node("b").term == 2);
    CHECK(logs.last_event().at("type") == "vote");
    CHECK(logs.last_event().at("text") == "b voted for a in term 2, according to a");
    logs.add_line("a", "vote granted", R"("from":"b","term":2,"tally":2)");
    CHECK(logs.event_log.journal().next() == before + 3);  // The repeat adds no vote event.
  }
  SUBCASE("pipelined replication means that the peer is a follower") {
    logs.add_line("a", "pipelining replication", R"("peer":{"ID":"b","Address":"10.0.0.2:1"})");
    CHECK(logs.node("b").leader == "a");
    CHECK(logs.last_event().at("d").at("leader") == "a");
  }
  SUBCASE("a refused connection marks the peer as stopped until it logs again") {
    const std::string refused = R"("peer":"b","error":"dial tcp 10.0.0.2:1: connection refused")";
    logs.add_line("a", "failed to heartbeat to", refused);
    CHECK(logs.node("b").stopped);
    CHECK(logs.last_event().at("type") == "node.stop");
    logs.add_line("b", "initial configuration");
    CHECK_FALSE(logs.node("b").stopped);
  }
  SUBCASE("a timeout does not mark the peer as stopped") {
    logs.add_line("a", "failed to heartbeat to", R"("peer":"b","error":"i/o timeout")");
    CHECK_FALSE(logs.node("b").stopped);
    CHECK(logs.event_log.journal().next() == before + 1);
  }
  SUBCASE("an ID that matches no node name creates no node") {
    logs.add_line("a", "vote granted", R"("from":"7a1b","term":2,"tally":2)");
    CHECK(logs.event_log.view().nodes().size() == 2);
  }
}

TEST_CASE("a log line gets the type and fields of the equivalent graftd event") {
  HclogFixture logs;
  logs.add_line("a", "entering candidate state", R"("term":2)");
  logs.add_line("a", "entering leader state");
  CHECK(logs.last_event().at("type") == "role.change");
  CHECK(logs.last_event().at("term") == 2);
  CHECK(logs.last_event().at("d").at("to") == "leader");
  logs.add_line("a", "snapshot complete up to", R"("index":62)");
  CHECK(logs.last_event().at("d").at("index") == 62);
  logs.add_line("a", "clearing log suffix", R"("from":60,"to":62)");
  CHECK(logs.last_event().at("d").at("from") == 60);
  logs.add_line(
      "a",
      "Come the AppendEntriesRequest",
      R"("details":{"Term":2,"Leader":"b","PrevLogEntry":59,"PrevLogTerm":1,"Entries":[)"
      R"({"Index":60,"Term":2,"Data":{"op":"set","key":"k","value":"v"}},{"Index":61,"Term":2}]})");
  CHECK(logs.last_event().at("type") == "log.append");
  const auto appended = logs.last_event().at("d").as_object();
  CHECK(appended.at("first") == 60);
  CHECK(appended.at("prev") == "59.1");
  CHECK(appended.at("entries").at(0) ==
        parse(R"({"i":60,"t":2,"op":"set","key":"k","val":"v","vlen":1,"h":"60.2"})"));
  CHECK(appended.at("entries").at(1).at("h") == "61.2");
  logs.add_line("a", "failed to contact", R"("error":"why","server-id":"b","time":"1s")");
  CHECK(logs.last_event().at("type") == "log");
  CHECK(logs.last_event().at("text") == "a: failed to contact: server-id=b time=1s error=why");
  // A restart does not reset the known term and commit index.
  logs.add_line("a", "initial configuration");
  CHECK(logs.last_event().at("type") == "node.start");
  CHECK(logs.last_event().at("inferred").at("term") == 2);
  CHECK(logs.node("a").commit_index == 62);
}
