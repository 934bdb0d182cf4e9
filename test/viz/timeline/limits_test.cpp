#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

#include <random>

// Tests that the timeline respects its size limits.

namespace graftd::viz::timeline {

namespace {

// Returns an observation body of a random type that refers to the member `other`.
Body random_body(std::mt19937& random, const std::string& other) {
  const auto random_below = [&](unsigned limit) { return random() % limit; };
  switch (random_below(12)) {
    case 0:
      return Started{.had_data = random_below(2) == 0, .voters = {other}};
    case 1:
      return Exited{};
    case 2:
      return Following{random_below(3) == 0 ? "" : other};
    case 3:
      return VoteCast{.candidate = other, .granted = random_below(2) == 0};
    case 4:
      return Connection{.peer = other,
                        .up = random_below(2) == 0,
                        .loss = static_cast<Connection::Loss>(random_below(5))};
    case 5:
      return LeadershipTransfer{.to = other};
    case 6:
      return MembershipChanged{.added = {other},
                               .removed = {"node" + std::to_string(random_below(30))}};
    case 7:
      return LogTruncated{.first_index = 1, .count = random_below(9)};
    case 8:
      return SlowDisk{static_cast<std::int64_t>(random_below(3'000'000))};
    case 9:
      return Fault{.active = random_below(2) == 0,
                   .id = std::to_string(random_below(99)),
                   .kind = random_below(2) == 0 ? "isolate" : "pause",
                   .members = {other}};
    case 10:
      return EventGap{random_below(1000)};
    default:
      return RoleChanged{.role = static_cast<Role>(random_below(5)),
                         .reason = static_cast<RoleChanged::Reason>(random_below(8))};
  }
}

}  // namespace

TEST_CASE("Random observations yield a consistent timeline within the limits") {
  const Limits limits{.members = 5, .incidents = 20, .steps = 8};
  std::mt19937 random(7);
  for (int round = 0; round < 20; ++round) {
    ObservationBuilder cluster(limits);
    std::int64_t at_ms = 0;
    for (int i = 0; i < 3000; ++i) {
      at_ms += static_cast<std::int64_t>(random() % 2 == 0 ? random() % 20 : random() % 2000);
      const auto delay_ms = static_cast<std::int64_t>(random() % 5 == 0 ? random() % 15'000 : 0);
      const auto random_name = [&] { return "node" + std::to_string(random() % 9); };
      cluster.observe(std::max<std::int64_t>(0, at_ms - delay_ms),
                      random_name(),
                      random() % 50,
                      random_body(random, random_name()));
    }
    for (const Timeline& timeline :
         {cluster.build_live(at_ms + 1000), cluster.builder.build_final()}) {
      CHECK(timeline.members.size() <= limits.members);
      CHECK(timeline.incidents.size() <= limits.incidents);
      CHECK(timeline.now.states.size() == timeline.members.size());
      for (const Incident& incident : timeline.incidents) {
        CHECK(incident.steps.size() <= limits.steps);
        CHECK(incident.states_before.size() == timeline.members.size());
        CHECK_FALSE(to_text(incident.title).empty());
        for (const Step& step : incident.steps) {
          CHECK(step.states.size() == timeline.members.size());
        }
      }
      CHECK_FALSE(to_json(timeline).empty());
    }
  }
}

TEST_CASE("Removed members do not count against the member limit") {
  ObservationBuilder cluster({.members = 3});
  cluster.start_three_nodes().advance_to(10'000);
  const std::vector<std::string> new_members = {"node0", "node1", "node3"};
  cluster.observe(
      10'000,
      "node0",
      2,
      MembershipChanged{.added = {}, .voters = new_members, .members = new_members, .index = 5});
  cluster.advance_to(60'000, new_members);
  cluster.observe(60'001, "node3", 2, Following{"node0"}).advance_to(90'000, new_members);
  CHECK(cluster.build_live(90'000).members == new_members);
}

}  // namespace graftd::viz::timeline
