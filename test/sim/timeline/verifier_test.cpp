#include "test/sim/timeline/verifier.hpp"

#include "viz/timeline/format.hpp"

#include <doctest/doctest.h>

#include <utility>

// Tests that verify_timeline() accepts a correct timeline and detects each kind of error.

namespace graftd::sim {

namespace {

viz::timeline::Incident make_incident(std::string title, std::string leader, std::uint64_t term) {
  viz::timeline::Incident incident;
  incident.title = {{.text = std::move(title), .evidence = {}}};
  incident.leader = std::move(leader);
  incident.term = term;
  return incident;
}

// node0 was killed and node2 took over; then node2 was partitioned and node1 took over.
const std::vector<Leadership> sample_leaderships = {
    {.term = 2, .leader = "node0", .previous_leader = "", .faults = {}, .plausible = {}},
    {.term = 3,
     .leader = "node2",
     .previous_leader = "node0",
     .faults = {LeaderFault::killed},
     .plausible = {}},
    {.term = 4,
     .leader = "node1",
     .previous_leader = "node2",
     .faults = {LeaderFault::partitioned},
     .plausible = {}},
};

// Returns a timeline that matches sample_leaderships.
viz::timeline::Timeline correct_timeline() {
  viz::timeline::Timeline timeline;
  timeline.leaders = {{.from_us = 0, .to_us = 10, .leader = "node0", .term = 2},
                      {.from_us = 10, .to_us = 12, .leader = "", .term = 0},
                      {.from_us = 12, .to_us = 20, .leader = "node2", .term = 3},
                      {.from_us = 21, .to_us = 30, .leader = "node1", .term = 4}};
  timeline.incidents = {
      make_incident("node2 was partitioned. node1 took over after 0.68 s.", "node1", 4),
      make_incident("node0 stopped. node2 took over after 36 ms.", "node2", 3),
      make_incident("node0 won the first election.", "node0", 2)};
  return timeline;
}

std::size_t count_errors(const viz::timeline::Timeline& timeline,
                         const std::vector<Leadership>& truth = sample_leaderships) {
  TimelineStats stats;
  return verify_timeline(timeline, truth, stats).size();
}

// Counts the errors in the correct timeline after replacing the title of the incident in which
// node2 took over.
std::size_t count_errors_with_title(const std::string& title, bool likely = false) {
  viz::timeline::Timeline timeline = correct_timeline();
  timeline.incidents[1] = make_incident(title, "node2", 3);
  timeline.incidents[1].likely = likely;
  return count_errors(timeline);
}

}  // namespace

TEST_CASE("a correct timeline has no errors, and an empty one has several") {
  CHECK(count_errors(correct_timeline()) == 0);
  CHECK(count_errors({}) == 5);
}

TEST_CASE("each leader change must be reported exactly once, and no other may be reported") {
  viz::timeline::Timeline with_missing = correct_timeline();
  with_missing.incidents.erase(with_missing.incidents.begin() + 1);
  CHECK(count_errors(with_missing) == 1);

  viz::timeline::Timeline with_duplicate = correct_timeline();
  with_duplicate.incidents.push_back(with_duplicate.incidents[1]);
  CHECK(count_errors(with_duplicate) == 1);

  viz::timeline::Timeline with_extra = correct_timeline();
  with_extra.incidents.push_back(
      make_incident("node1 stopped. node0 took over after 2.0 s.", "node0", 5));
  CHECK(count_errors(with_extra) == 1);
  with_extra.leaders.push_back({.from_us = 30, .to_us = 40, .leader = "node0", .term = 5});
  CHECK(count_errors(with_extra) == 2);
}

TEST_CASE("a title must name the true cause, the affected leader and its successor") {
  CHECK(count_errors_with_title("node0 stopped. node2 took over after 36 ms.") == 0);
  CHECK(count_errors_with_title("node0 was partitioned. node2 took over after 36 ms.") == 1);
  CHECK(count_errors_with_title("node0 was paused for 0.5 s. node2 took over after 36 ms.") == 1);
  CHECK(count_errors_with_title("node0 was shut down. node2 took over after 36 ms.") == 1);
  CHECK(count_errors_with_title("node0 transferred leadership to node2 on request.") == 1);
  CHECK(count_errors_with_title(
            "Two of three nodes were down. Writes were unavailable for 36 ms.") == 1);
  CHECK(count_errors_with_title("node0 lost leadership. node2 took over after 36 ms.") == 1);
  CHECK(count_errors_with_title("node1 stopped. node2 took over after 36 ms.") == 1);
  CHECK(count_errors_with_title("node0 stopped. node1 took over after 36 ms.") == 1);
  CHECK(count_errors_with_title("Something happened.") == 1);
}

TEST_CASE("a guess must be marked as likely, and is an error if an event announced the fault") {
  const std::string guess = "node0 stopped responding. node2 took over after 36 ms.";
  CHECK(count_errors_with_title(guess, true) == 0);
  CHECK(count_errors_with_title(guess, false) == 1);
  std::vector<Leadership> truth = sample_leaderships;
  truth[1].has_fault_event = true;
  viz::timeline::Timeline timeline = correct_timeline();
  timeline.incidents[1] = make_incident(guess, "node2", 3);
  timeline.incidents[1].likely = true;
  CHECK(count_errors(timeline, truth) == 1);
}

TEST_CASE(
    "a cause may be omitted only if it is unobservable, and a wrong guess must be plausible") {
  std::vector<Leadership> truth = sample_leaderships;
  truth[1].faults = {LeaderFault::paused};
  truth[1].is_unobservable = true;
  viz::timeline::Timeline timeline = correct_timeline();
  timeline.incidents[1] =
      make_incident("node0 lost leadership. node2 took over after 1 s.", "node2", 3);
  CHECK(count_errors(timeline, truth) == 0);
  timeline.incidents[1] = make_incident(
      "node0 lost contact with the other nodes. node2 took over after 1 s.", "node2", 3);
  timeline.incidents[1].likely = true;
  CHECK(count_errors(timeline, truth) == 1);
  truth[1].plausible = {LeaderFault::partitioned};
  CHECK(count_errors(timeline, truth) == 0);
  timeline.incidents[1].likely = false;
  CHECK(count_errors(timeline, truth) == 1);
}

}  // namespace graftd::sim
