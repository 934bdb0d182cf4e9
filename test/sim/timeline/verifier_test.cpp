#include "test/sim/timeline/verifier.hpp"

#include "viz/timeline/format.hpp"

#include <doctest/doctest.h>

#include <utility>

namespace graftd::sim {

namespace {

namespace story = viz::story;

story::Incident told(std::string headline, std::string leader, std::uint64_t term) {
  story::Incident incident;
  incident.head = {{.text = std::move(headline), .proof = {}}};
  incident.leader = std::move(leader);
  incident.term = term;
  return incident;
}

// node0 was killed, and node2 took over; then node2 was cut off, and node1 did.
const std::vector<Reigned> record = {
    {.term = 2, .leader = "node0", .before = "", .troubles = {}, .plausible = {}},
    {.term = 3,
     .leader = "node2",
     .before = "node0",
     .troubles = {Trouble::killed},
     .plausible = {}},
    {.term = 4,
     .leader = "node1",
     .before = "node2",
     .troubles = {Trouble::cut_off},
     .plausible = {}},
};

story::Story true_story() {
  story::Story it;
  it.reign = {{.from_us = 0, .to_us = 10, .leader = "node0", .term = 2},
              {.from_us = 10, .to_us = 12, .leader = "", .term = 0},
              {.from_us = 12, .to_us = 20, .leader = "node2", .term = 3},
              {.from_us = 21, .to_us = 30, .leader = "node1", .term = 4}};
  it.incidents = {told("node2 was partitioned. node1 took over after 0.68 s.", "node1", 4),
                  told("node0 stopped. node2 took over after 36 ms.", "node2", 3),
                  told("node0 won the first election.", "node0", 2)};
  return it;
}

std::size_t faults_of(const story::Story& it, const std::vector<Reigned>& truth = record) {
  StoryCounts counts;
  return judge(it, truth, counts).size();
}

// The true story with another headline for the time when node2 took over.
std::size_t faults_with(const std::string& headline, bool likely = false) {
  story::Story it = true_story();
  it.incidents[1] = told(headline, "node2", 3);
  it.incidents[1].likely = likely;
  return faults_of(it);
}

}  // namespace

TEST_CASE("A true story has no fault, and one that says nothing has many") {
  CHECK(faults_of(true_story()) == 0);
  CHECK(faults_of({}) == 5);
}

TEST_CASE("Each change of leader has to be told, once, and no other") {
  story::Story silent = true_story();
  silent.incidents.erase(silent.incidents.begin() + 1);
  CHECK(faults_of(silent) == 1);

  story::Story twice = true_story();
  twice.incidents.push_back(twice.incidents[1]);
  CHECK(faults_of(twice) == 1);

  story::Story invented = true_story();
  invented.incidents.push_back(told("node1 stopped. node0 took over after 2.0 s.", "node0", 5));
  CHECK(faults_of(invented) == 1);
  invented.reign.push_back({.from_us = 30, .to_us = 40, .leader = "node0", .term = 5});
  CHECK(faults_of(invented) == 2);
}

TEST_CASE("The sentence has to name the true cause, whom it hit, and who took over") {
  CHECK(faults_with("node0 stopped. node2 took over after 36 ms.") == 0);
  CHECK(faults_with("node0 was partitioned. node2 took over after 36 ms.") == 1);
  CHECK(faults_with("node0 was paused for 0.5 s. node2 took over after 36 ms.") == 1);
  CHECK(faults_with("node0 was shut down. node2 took over after 36 ms.") == 1);
  CHECK(faults_with("node0 transferred leadership to node2 on request.") == 1);
  CHECK(faults_with("Two of three nodes were down. Writes were unavailable for 36 ms.") == 1);
  CHECK(faults_with("node0 lost leadership. node2 took over after 36 ms.") == 1);
  CHECK(faults_with("node1 stopped. node2 took over after 36 ms.") == 1);
  CHECK(faults_with("node0 stopped. node1 took over after 36 ms.") == 1);
  CHECK(faults_with("Something happened.") == 1);
}

TEST_CASE("A guess has to be called one, and is none when the cause was told") {
  const std::string guess = "node0 stopped responding. node2 took over after 36 ms.";
  CHECK(faults_with(guess, true) == 0);
  CHECK(faults_with(guess, false) == 1);
  std::vector<Reigned> truth = record;
  truth[1].is_told = true;
  story::Story it = true_story();
  it.incidents[1] = told(guess, "node2", 3);
  it.incidents[1].likely = true;
  CHECK(faults_of(it, truth) == 1);
}

TEST_CASE("Only what nobody could know may be left open, or be guessed wrongly") {
  std::vector<Reigned> truth = record;
  truth[1].troubles = {Trouble::stood_still};
  truth[1].is_hidden = true;
  story::Story it = true_story();
  it.incidents[1] = told("node0 lost leadership. node2 took over after 1 s.", "node2", 3);
  CHECK(faults_of(it, truth) == 0);
  it.incidents[1] =
      told("node0 lost contact with the other nodes. node2 took over after 1 s.", "node2", 3);
  it.incidents[1].likely = true;
  CHECK(faults_of(it, truth) == 1);
  truth[1].plausible = {Trouble::cut_off};
  CHECK(faults_of(it, truth) == 0);
  it.incidents[1].likely = false;
  CHECK(faults_of(it, truth) == 1);
}

}  // namespace graftd::sim
