// Tests the analysis of graftd's own operator log. The lines come from a real cluster in which
// node0 was killed at 35.528, node1 and node0 were killed at 41.123, and node2 was shut down at
// 49.174.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd::test;

namespace {

struct OperatorLogLine {
  const char* at;
  const char* level;
  const char* message;
  std::vector<std::pair<std::string, std::string>> fields{};
};

const std::vector<OperatorLogLine> node2 = {
    {"33.272",
     "info",
     "started graftd",
     {{"version", "0.1.0"}, {"mode", "restart"}, {"data_dir", "d2"}, {"cluster", "01MA"}}},
    {"33.331", "info", "following leader", {{"leader", "node0"}, {"term", "2"}}},
    {"33.431",
     "info",
     "member added",
     {{"member", "node1"}, {"address", ":2"}, {"role", "voter"}, {"voters", "node0,node1,node2"}}},
    {"35.582",
     "info",
     "following leader",
     {{"leader", "node1"}, {"term", "3"}, {"previous_leader", "node0"}}},
    {"37.300",
     "warning",
     "lost connection to peer",
     {{"peer", "node0"}, {"error", "127.0.0.1:26110: Connection refused"}}},
    {"38.676", "info", "peer is reachable again", {{"peer", "node0"}, {"after", "3.1s"}}},
    {"42.324",
     "warning",
     "lost connection to peer",
     {{"peer", "node1"}, {"error", "127.0.0.1:26111: Connection refused"}}},
    {"44.327",
     "warning",
     "no leader; writes are unavailable on this node",
     {{"duration", "3.0s"}, {"quorum", "2/3"}, {"unreachable", "node0,node1"}}},
    {"46.220", "info", "peer is reachable again", {{"peer", "node1"}, {"after", "5.0s"}}},
    {"46.223",
     "info",
     "peer is reachable again",
     {{"peer", "node0"}, {"after", "5.0s"}, {"suppressed", "1"}}},
    {"46.236",
     "info",
     "elected leader",
     {{"term", "4"},
      {"votes", "2/3"},
      {"voted_by", "node1,node2"},
      {"reason", "election"},
      {"previous_leader", "node1"},
      {"leaderless_for", "4.9s"}}},
    {"49.175", "info", "shutting down", {}},
    {"49.182", "info", "stepped down as leader", {{"reason", "transfer"}, {"successor", "node0"}}},
    {"49.184",
     "info",
     "following leader",
     {{"leader", "node0"}, {"term", "5"}, {"previous_leader", "node2"}}},
    {"50.187", "info", "stopped", {{"exit_code", "0"}}}};

std::string as_text(const std::vector<OperatorLogLine>& lines, const std::string& node = "node2") {
  std::string log;
  for (const OperatorLogLine& line : lines) {
    log += std::string("2026-12-20T19:56:") + line.at + "Z " + node + " " + line.level + ": " +
           line.message;
    for (const auto& [key, value] : line.fields) {
      log += " " + key + "=" + (value.find(' ') == std::string::npos ? value : "\"" + value + "\"");
    }
    log += "\n";
  }
  return log;
}

std::string as_json(const std::vector<OperatorLogLine>& lines) {
  std::string log;
  for (const OperatorLogLine& line : lines) {
    log += std::string(R"({"time":"2026-12-20T19:56:)") + line.at + R"(Z","level":")" + line.level +
           R"(","node":"node2","msg":")" + line.message + "\"";
    for (const auto& [key, value] : line.fields) {
      const bool is_number = key == "term" || key == "exit_code" || key == "suppressed";
      log += ",\"" + key + "\":" + (is_number ? value : "\"" + value + "\"");
    }
    log += "}\n";
  }
  return log;
}

}  // namespace

TEST_CASE("a graftd log shows leader changes, stopped nodes and shutdowns") {
  const Analysis analysis = analyze_logs({{"node2.err", as_text(node2)}});
  CHECK(analysis.stats.unparsed == 0);
  CHECK(analysis.stats.programs.contains("graftd"));
  std::string incidents_text;
  for (auto it = analysis.timeline.incidents.rbegin(); it != analysis.timeline.incidents.rend();
       ++it) {
    incidents_text += it->kind + ": " + graftd::viz::timeline::to_text(it->title) + "\n";
  }
  CHECK(incidents_text.find(
            "leader-stopped: node0 stopped responding. Meanwhile node1 took over.\n") !=
        std::string::npos);
  CHECK(incidents_text.find("leader-shutdown: node2 was shut down. ") != std::string::npos);
}

TEST_CASE("-log-format json yields the same observations as the text format") {
  CHECK(describe_observations(analyze_logs({{"node2.err", as_json(node2)}})) ==
        describe_observations(analyze_logs({{"node2.err", as_text(node2)}})));
}

TEST_CASE("a graftd log shows which node bootstrapped the cluster, and no unknown durations") {
  const std::string log =
      "2026-12-21T12:28:16.701Z node0 info: started graftd version=0.1.0 mode=bootstrap\n"
      "2026-12-21T12:28:16.710Z node0 info: elected leader term=2 votes=1/1 voted_by=node0 "
      "reason=election\n"
      "2026-12-21T12:28:39.182Z node0 info: following leader leader=node1 term=3 "
      "previous_leader=node0\n"
      "2026-12-21T12:28:49.246Z node0 info: elected leader term=4 votes=2/3 voted_by=node0,node2 "
      "reason=election previous_leader=node1\n";
  const Analysis analysis = analyze_logs({{"node0.err", log}});
  REQUIRE(analysis.timeline.incidents.size() == 3);
  CHECK(graftd::viz::timeline::to_text(analysis.timeline.incidents.back().title) ==
        "node0 bootstrapped the cluster.");
  CHECK_FALSE(analysis.timeline.incidents.front().impact_known);
  CHECK(graftd::viz::timeline::to_text(analysis.timeline.incidents.front().title)
            .ends_with(" node0 took over."));
}

TEST_CASE("a graftd log shows why a leader transferred leadership without a request") {
  const auto title_after = [](const std::vector<const char*>& messages) {
    std::vector<OperatorLogLine> lines = {
        {"10.000", "info", "elected leader", {{"term", "2"}, {"voted_by", "node0,node2"}}}};
    for (const char* message : messages) {
      lines.push_back({"20.000", "warning", message});
    }
    lines.push_back({"22.000",
                     "info",
                     "stepped down as leader",
                     {{"reason", "transfer"}, {"successor", "node0"}}});
    lines.push_back({"22.004", "info", "following leader", {{"leader", "node0"}, {"term", "3"}}});
    return graftd::viz::timeline::to_text(
        analyze_logs({{"node2.err", as_text(lines)}}).timeline.incidents.front().title);
  };
  const char* const low = "disk space is low; rejecting writes as leader";
  CHECK(title_after({low}) == "The disk of node2 is full. It transferred leadership to node0.");
  for (const char* damage : {"found damaged data", "state differs from the majority"}) {
    CHECK(title_after({damage}) == "node2 found damaged data. It transferred leadership to node0.");
  }
  CHECK(title_after({low, "found damaged data", "disk space recovered", "repaired this member"}) ==
        "node2 transferred leadership to node0 on request.");
}

TEST_CASE("a transfer keeps its reason if the successor logs first") {
  const Analysis analysis = analyze_logs(
      {{"node2.err",
        as_text({{"10.000", "info", "elected leader", {{"term", "2"}, {"voted_by", "node0,node2"}}},
                 {"22.006", "error", "found damaged data"},
                 {"22.007",
                  "info",
                  "stepped down as leader",
                  {{"reason", "transfer"}, {"successor", "node0"}}},
                 {"22.008", "info", "following leader", {{"leader", "node0"}, {"term", "3"}}}})},
       {"node0.err",
        as_text({{"10.001", "info", "following leader", {{"leader", "node2"}, {"term", "2"}}},
                 {"22.000",
                  "info",
                  "elected leader",
                  {{"term", "3"}, {"reason", "transfer"}, {"previous_leader", "node2"}}}},
                "node0")}});
  CHECK(graftd::viz::timeline::to_text(analysis.timeline.incidents.front().title) ==
        "node2 found damaged data. It transferred leadership to node0.");
}

TEST_CASE("an unlogged exit is not dated before a start that the member has outlived") {
  const Analysis analysis = analyze_logs(
      {{"node2.err",
        as_text({{"10.000", "info", "started graftd", {{"mode", "bootstrap"}}},
                 {"10.100", "info", "elected leader", {{"term", "2"}, {"voted_by", "node2"}}},
                 {"14.000", "info", "started graftd", {{"mode", "restart"}}},
                 {"14.100", "info", "elected leader", {{"term", "3"}, {"voted_by", "node2"}}}})}});
  CHECK(analysis.timeline.incidents.front().no_writes_us.value_or(0) < 200'000);
}
