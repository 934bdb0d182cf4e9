#include "cmd/node/metrics.hpp"

#include "net/api/routes.hpp"
#include "net/metrics/process.hpp"
#include "test/support.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>
#include <regex>
#include <set>
#include <string>

namespace graftd::test {

namespace {

// What a leader says that has one follower and has seen some trouble.
std::string metrics_of_leader() {
  const NodeOptions options;
  const std::map<std::string, std::uint64_t> dropped = {{"down", 4}};
  RequestTimes requests;
  requests.add(RequestKind::write, Applied{{1}}, std::chrono::milliseconds(3));
  requests.add(RequestKind::write, Refused{ErrorCode::no_quorum, ""}, std::chrono::seconds(5));
  requests.add(RequestKind::read, Unknown{}, std::chrono::seconds(5));
  const Histogram syncs;
  HttpTimes times(api_route_names().size());
  times.add(1, 200, std::chrono::milliseconds(4));
  const NodeFigures figures{
      .options = options,
      .status = {.id = {"node0"}, .role = RoleName::leader, .refused_messages = 5},
      .members = {{{.id = {"node0"}, .member = {.role = MemberRole::voter}},
                   {.id = {"node1"}, .member = {.role = MemberRole::learner}, .lag = 7}}},
      .peers = {.traffic = {{{"node1"}, {.received_bytes = 8, .sent_bytes = 9}}}, .turned_away = 6},
      .dropped_messages = dropped,
      .http = {.times = times.read()},
      .requests = requests,
      .syncs = syncs,
      .events = {}};
  MetricsText text;
  add_metrics(text, figures);
  ProcessMetrics().add_to(text);
  return std::move(text).answer().body;
}

std::set<std::string> all_matches(const std::string& text, const char* pattern) {
  const std::regex wanted(pattern);
  std::set<std::string> found;
  for (std::sregex_iterator at(text.begin(), text.end(), wanted), end; at != end; ++at) {
    found.insert((*at)[1]);
  }
  return found;
}

}  // namespace

TEST_CASE("the metrics of a node say what its figures are") {
  const std::string text = metrics_of_leader();
  for (const char* line : {
           "graftd_role{role=\"leader\"} 1",
           "graftd_role{role=\"follower\"} 0",
           "graftd_members{role=\"learner\"} 1",
           "graftd_peer_lag_entries{peer=\"node1\"} 7",
           "graftd_peer_up{peer=\"node1\"} 0",
           "graftd_peer_received_bytes_total{peer=\"node1\"} 8",
           "graftd_peer_sent_bytes_total{peer=\"node1\"} 9",
           "graftd_peer_dropped_messages_total{why=\"down\"} 4",
           "graftd_peer_refused_messages_total 5",
           "graftd_peer_refused_connections_total 6",
           "graftd_write_duration_seconds_count 1",
           "graftd_write_duration_seconds_sum 0.003",
           "graftd_failed_requests_total{code=\"no_quorum\"} 1",
           "graftd_failed_requests_total{code=\"outcome_unknown\"} 1",
           "graftd_queue_items_max{queue=\"requests\"} 8192",
       }) {
    CAPTURE(line);
    CHECK(text.find("\n" + std::string(line) + "\n") != std::string::npos);
  }
  CHECK(text.find("route=\"/key\",status=\"2xx\"} 1") != std::string::npos);
  CHECK(text.find("status=\"5xx\"") == std::string::npos);
}

TEST_CASE("the page on monitoring has all metrics of a node, and no others") {
  std::ifstream file(test::source_folder() / "docs/operations/monitoring.md");
  const std::string page(std::istreambuf_iterator<char>(file), {});
  const auto shown = all_matches(page, R"(\| `((?:graftd_(?!vizor_)|process_)[a-z_]+)`)");
  const auto told = all_matches(metrics_of_leader(), "# TYPE ([a-z_]+) ");
  CHECK(shown.size() > 40);
  for (const std::string& name : told) {
    CHECK_MESSAGE(shown.contains(name), name << " is missing there");
  }
  for (const std::string& name : shown) {
    CHECK_MESSAGE(told.contains(name), name << " is no metric of a node");
  }
}

}  // namespace graftd::test
