#include "test/viz/fixture.hpp"
#include "viz/eventlog/event_log.hpp"

#include <doctest/doctest.h>

#include <map>
#include <string>

// Tests the timeline and the health summary that an EventLog derives from its events.

using namespace graftd::viz::eventlog;
using namespace graftd;
using namespace graftd::test;

namespace {

constexpr std::int64_t ms = 1000;

// Three nodes that emit events into an EventLog, with node0 as the leader.
struct ReportingCluster {
  ReportingCluster() {
    for (const char* node : {"node0", "node1", "node2"}) {
      emit(node, "node.start", R"("config":{"voters":["node0","node1","node2"]})");
    }
    emit("node0", "role.change", R"("to":"leader","votes":["node0","node1"])");
    emit("node1", "leader.seen", R"("leader":"node0")");
    emit("node2", "leader.seen", R"("leader":"node0")");
  }

  void emit(const std::string& node, const std::string& type, const std::string& details = "") {
    now_us += ms;
    event_log.add({stored_event({.node = node,
                                 .seq = ++seqs[node],
                                 .hlc_us = now_us,
                                 .type = type,
                                 .term = 2,
                                 .details = details})},
                  now_us);
  }

  // Advances time by at least `us`. Every node emits node.stat about once per
  // second.
  void advance(std::int64_t us) {
    for (const std::int64_t until_us = now_us + us; now_us < until_us;) {
      now_us += 1000 * ms - 3 * ms;
      for (const char* node : {"node0", "node1", "node2"}) {
        emit(node, "node.stat", R"("commit":3,"last":3,"applied":3)");
      }
      event_log.flush_ordered(now_us);
    }
  }

  std::string title() {
    event_log.flush_ordered(now_us + 60 * ms);
    std::string text;
    for (const auto& part : event_log.timeline(now_us + 60 * ms).now.title) {
      text += (text.empty() ? "" : " ") + viz::timeline::to_text(part);
    }
    return text;
  }

  std::int64_t now_us = start_us;
  std::map<std::string, std::uint64_t> seqs;
  EventLog event_log;
};

}  // namespace

TEST_CASE("a killed node is shown as down as soon as its peers report refused connections") {
  ReportingCluster cluster;
  cluster.advance(3000 * ms);
  CHECK(cluster.title() == "All is well. node0 is the leader.");
  for (const char* node : {"node1", "node2"}) {
    cluster.emit(node, "peer.conn", R"("peer":"node0","state":"down")");
    cluster.emit(
        node, "peer.conn", R"("peer":"node0","state":"unreachable","error_code":"refused")");
  }
  CHECK(cluster.title().starts_with("node0 is down."));
  const auto state = parse(cluster.event_log.health_json_at(cluster.now_us)).as_object();
  CHECK(state.at("nodes").at("node0").at("alive") == "silent");
  CHECK(state.at("leader").is_null());
}

TEST_CASE("nodes are not reported as silent after a replay has finished") {
  EventLog event_log;
  std::uint64_t seq = 0;
  for (const char* node : {"node0", "node1", "node2"}) {
    event_log.replay(stored_event({.node = node,
                                   .hlc_us = start_us + static_cast<std::int64_t>(++seq) * ms,
                                   .type = "node.start",
                                   .details = R"("config":{"voters":["node0","node1","node2"]})"}));
  }
  event_log.replay(stored_event({.node = "node1",
                                 .seq = 2,
                                 .hlc_us = start_us + 9 * ms,
                                 .type = "role.change",
                                 .term = 2,
                                 .details = R"("to":"leader","votes":["node0","node1"])"}));
  event_log.finish_replay();
  const auto state = parse(event_log.health_json_at(start_us + 3'600'000 * ms)).as_object();
  CHECK(state.at("verdict").at("text") ==
        "All was well. node1 was the leader · 3 of 3 up · 0 committed");
}
