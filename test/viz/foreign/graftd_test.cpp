// What nodes of graftd write for people. The lines are of real nodes: node0 was killed at 35.528,
// node1 and node0 at 41.123, and node2 was told to end at 49.174.
#include "test/viz/foreign/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd::test;

namespace {

struct Told {
  const char* at;
  const char* level;
  const char* sentence;
};

const std::vector<Told> node2 = {
    {"33.272",
     "info",
     "started graftd 0.1.0 in d2: cluster 01MA, incarnation 17, HTTP on :1, peers"},
    {"33.331", "info", "node0 leads in term 2: this node follows it"},
    {"33.431", "info", "node1 was added at :2 as a voter; the voters are node0, node1 and node2"},
    {"35.582", "info", "node1 leads in term 3: node0 led before"},
    {"37.300", "warning", "node0 is lost: 127.0.0.1:26110: Connection refused"},
    {"38.676", "info", "node0 is back after 3.1 s"},
    {"42.324", "warning", "node1 is lost: 127.0.0.1:26111: Connection refused"},
    {"44.327",
     "warning",
     "no leader for 3.0 s, so nothing can be written through this node: 2 of 3 voters are needed, "
     "and node0 and node1 cannot be reached from here"},
    {"46.220", "info", "node1 is back after 5.0 s"},
    {"46.223", "info", "node0 is back after 5.0 s (1 left out before it)"},
    {"46.236",
     "info",
     "node2 leads in term 4: node1 was not heard any more, and node1 and node2 voted for it; there "
     "was no leader for 4.9 s"},
    {"49.175", "info", "asked to end"},
    {"49.182", "info", "node2 leads no more: it handed over to node0"},
    {"49.184", "info", "node0 leads in term 5: node2 led before"},
    {"50.187", "info", "ended"}};

std::string as_text(const std::vector<Told>& lines) {
  std::string log;
  for (const Told& line : lines) {
    log += std::string("2026-12-20T19:56:") + line.at + " node2 " + line.level + ": " +
           line.sentence + "\n";
  }
  return log;
}

std::string as_json(const std::vector<Told>& lines) {
  std::string log;
  for (const Told& line : lines) {
    log += std::string(R"({"time":"2026-12-20T19:56:)") + line.at + R"(Z","level":")" + line.level +
           R"(","node":"node2","msg":")" + line.sentence + "\"}\n";
  }
  return log;
}

}  // namespace

TEST_CASE("the log of a node of graftd tells who led, who was lost, and who was told to end") {
  const ReadLogs read = read_logs({{"node2.err", as_text(node2)}});
  CHECK(read.figures.not_understood == 0);
  CHECK(read.figures.programs.contains("graftd"));
  std::string story;
  for (auto it = read.story.incidents.rbegin(); it != read.story.incidents.rend(); ++it) {
    story += it->kind + ": " + to_text(it->head) + "\n";
  }
  CHECK(story.find("leader-stopped: node0 stopped. Meanwhile node1 took over.\n") !=
        std::string::npos);
  CHECK(story.find("leader-shutdown: node2 was shut down. ") != std::string::npos);
}

TEST_CASE("with -log-format json it is the same") {
  CHECK(told_by(read_logs({{"node2.err", as_json(node2)}})) ==
        told_by(read_logs({{"node2.err", as_text(node2)}})));
}

TEST_CASE("a log of graftd tells who founded the cluster, and no duration that it does not know") {
  const std::string log =
      "2026-12-21T12:28:16.679 node0 info: founds the cluster of -peers, which takes reads and "
      "writes when 2 of 3 nodes vote in it\n"
      "2026-12-21T12:28:16.701 node0 info: started graftd 0.1.0 in d0: cluster 01MA, incarnation "
      "17, HTTP on 127.0.0.1:27100, peers on 127.0.0.1:27200\n"
      "2026-12-21T12:28:16.710 node0 info: node0 leads in term 2: no server led, and node0 voted "
      "for it\n"
      "2026-12-21T12:28:39.182 node0 info: node1 leads in term 3: node0 led before\n"
      "2026-12-21T12:28:49.246 node0 info: node0 leads in term 4: node1 was not heard any more, "
      "and node0 and node2 voted for it\n";
  const ReadLogs read = read_logs({{"node0.err", log}});
  REQUIRE(read.story.incidents.size() == 3);
  CHECK(to_text(read.story.incidents.back().head) == "node0 bootstrapped the cluster.");
  CHECK_FALSE(read.story.incidents.front().cost_known);
  CHECK(to_text(read.story.incidents.front().head).ends_with(" node0 took over."));
}
