#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

// Tests which cluster the timeline follows when observations carry different cluster IDs.

namespace graftd::viz::timeline {

namespace {

const std::vector<std::string> all_members = {"node0", "node1", "node2"};

// Bootstraps a single-member cluster `cluster_id` on node0.
void bootstrap_cluster(ObservationBuilder& cluster,
                       std::int64_t ms,
                       const std::string& cluster_id) {
  cluster.cluster_id = cluster_id;
  cluster.observe(ms, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  cluster.elect(ms + 100, "node0", 2, {});
}

void join_cluster(ObservationBuilder& cluster,
                  std::int64_t ms,
                  const std::string& cluster_id,
                  const std::string& member) {
  cluster.cluster_id = cluster_id;
  cluster.observe(ms, member, 0, Started{.had_data = false, .voters = {}});
  cluster.observe(ms + 10, member, 2, Following{"node0"});
}

using ClusterIds = std::vector<std::pair<std::string, std::string>>;

// Emits Alive once per second, during the 3 s before `until_ms`, for each (member, cluster ID)
// pair.
void report_alive_until(ObservationBuilder& cluster,
                        std::int64_t until_ms,
                        const ClusterIds& cluster_ids) {
  for (std::int64_t ms = until_ms - 3'000; ms < until_ms; ms += 1'000) {
    for (const auto& [member, cluster_id] : cluster_ids) {
      cluster.cluster_id = cluster_id;
      cluster.observe(ms, member, 0, Alive{});
    }
  }
}

}  // namespace

TEST_CASE("After a new bootstrap, the terms and members of the old cluster are ignored") {
  ObservationBuilder cluster;
  cluster.cluster_id = "old";
  cluster.start_three_nodes().advance_to(8'000).elect(8'500, "node1", 9, {"node0", "node2"});
  for (const std::string& member : all_members) {
    cluster.observe(9'000, member, 9, Exited{.reason = Exited::Reason::requested, .error = {}});
  }
  bootstrap_cluster(cluster, 12'000, "new");
  CHECK(ObservationBuilder::title(cluster.build_live(12'200).now) ==
        "All is well. node0 is the leader.");
  const Timeline timeline = cluster.build_live(12'200);
  CHECK(timeline.now.level == Level::ok);
  CHECK(to_text(timeline.incidents.front().title) == "node0 bootstrapped the cluster.");
  CHECK(timeline.incidents.at(1).to);
  CHECK(timeline.leaders.back().term == 2);
}

TEST_CASE("After all members crash, the new cluster is followed once the old one is silent") {
  ObservationBuilder cluster;
  cluster.cluster_id = "old";
  cluster.start_three_nodes().advance_to(8'000).elect(8'500, "node1", 9, {"node0", "node2"});
  bootstrap_cluster(cluster, 9'000, "new");
  report_alive_until(cluster, 13'000, {{"node0", "new"}});
  const Timeline timeline = cluster.build_live(13'000);
  CHECK(ObservationBuilder::title(timeline.now) == "All is well. node0 is the leader.");
  CHECK(to_text(timeline.incidents.at(0).title).starts_with("Two of three nodes were"));
  CHECK(to_text(timeline.incidents.at(1).title) == "node0 bootstrapped the cluster.");
}

TEST_CASE("A member that bootstraps another cluster is down in its own until it rejoins") {
  ObservationBuilder cluster;
  cluster.cluster_id = "old";
  cluster.start_three_nodes().advance_to(8'000).elect(8'500, "node1", 9, {"node0", "node2"});
  bootstrap_cluster(cluster, 9'000, "new");
  const ClusterIds cluster_ids = {{"node0", "new"}, {"node1", "old"}, {"node2", "old"}};
  report_alive_until(cluster, 12'000, cluster_ids);
  CHECK(ObservationBuilder::title(cluster.build_live(12'000).now) ==
        "node0 is down. node1 is the leader.");
  cluster.cluster_id = "old";
  cluster.observe(12'100, "node0", 9, Started{.had_data = false, .voters = {}});
  cluster.observe(12'200, "node0", 9, Following{"node1"});
  CHECK(ObservationBuilder::title(cluster.build_live(12'300).now) ==
        "All is well. node1 is the leader.");
}

TEST_CASE("The old cluster is followed again when its paused members resume") {
  ObservationBuilder cluster;
  cluster.cluster_id = "old";
  cluster.start_three_nodes().advance_to(8'000).elect(8'500, "node1", 9, {"node0", "node2"});
  bootstrap_cluster(cluster, 9'000, "new");
  report_alive_until(cluster, 13'000, {{"node0", "new"}});
  CHECK(ObservationBuilder::title(cluster.build_live(13'000).now) ==
        "All is well. node0 is the leader.");
  report_alive_until(cluster, 16'000, {{"node0", "new"}, {"node1", "old"}, {"node2", "old"}});
  CHECK(ObservationBuilder::title(cluster.build_live(16'000).now) ==
        "node0 is down. node1 is the leader.");
}

TEST_CASE("The old cluster is followed again when a majority of its members restart") {
  ObservationBuilder cluster;
  cluster.cluster_id = "old";
  cluster.start_three_nodes().advance_to(8'000);
  for (const std::string& member : all_members) {
    cluster.observe(9'000, member, 2, Exited{.reason = Exited::Reason::requested, .error = {}});
  }
  bootstrap_cluster(cluster, 12'000, "new");
  cluster.cluster_id = "old";
  for (const char* member : {"node1", "node2"}) {
    cluster.observe(20'000, member, 2, Started{.had_data = true, .voters = all_members});
  }
  cluster.elect(21'000, "node1", 3, {"node2"});
  CHECK(ObservationBuilder::title(cluster.build_live(21'100).now) ==
        "node0 is down. node1 is the leader.");
}

TEST_CASE("A member that joins the new cluster belongs to it, and the other old one is absent") {
  ObservationBuilder cluster;
  cluster.cluster_id = "old";
  cluster.start_three_nodes().advance_to(8'000);
  bootstrap_cluster(cluster, 8'500, "new");
  join_cluster(cluster, 8'700, "new", "node1");
  cluster.observe(8'800,
                  "node0",
                  2,
                  MembershipChanged{.added = {},
                                    .promoted = {},
                                    .removed = {},
                                    .voters = {"node0", "node1"},
                                    .members = {"node0", "node1"},
                                    .index = 4});
  report_alive_until(cluster, 12'000, {{"node0", "new"}, {"node1", "new"}});
  const Timeline timeline = cluster.build_live(12'000);
  CHECK(ObservationBuilder::title(timeline.now) == "All is well. node0 is the leader.");
  CHECK(timeline.members == all_members);
  CHECK(timeline.now.states.at(2).role == MemberState::Role::absent);
}

}  // namespace graftd::viz::timeline
