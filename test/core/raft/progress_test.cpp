#include "core/raft/progress.hpp"

#include "core/base/random.hpp"
#include "test/harness/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <sstream>
#include <string>
#include <vector>

// Tests the leader's replication progress for a follower, and the quorum calculations.

namespace graftd::raft {

namespace {

// Returns the progress of a follower in the replicate state whose log matches through `match`.
Progress replicating_from(Index match) {
  Progress progress(match.next());
  progress.on_accepted(match);
  return progress;
}

}  // namespace

TEST_CASE("only one probe is sent until another is allowed") {
  const Options options;
  Progress progress({5});
  CHECK(progress.can_send(options));
  progress.on_sent({5}, 10);
  CHECK(!progress.can_send(options));
  CHECK(progress.next() == Index{5});
  progress.allow_probe();
  CHECK(progress.can_send(options));
}

TEST_CASE("an accepted probe switches to the replicate state") {
  Progress progress({5});
  progress.on_sent({5}, 10);
  progress.on_accepted({5});
  CHECK(progress.state() == Progress::State::replicate);
  CHECK(progress.match() == Index{5});
  CHECK(progress.next() == Index{6});
}

TEST_CASE("a large probe is not sent again when the reply to a heartbeat overtakes it") {
  Progress progress({5});
  progress.on_sent({5}, 100'000);
  progress.on_accepted({4});
  CHECK(progress.next() == Index{6});
  CHECK(progress.inflight() == 1);
  CHECK(progress.on_rejected({5}, {4}));  // The next heartbeat shows that the probe was lost.
  CHECK(progress.next() == Index{5});
}

TEST_CASE("G7: sending pauses at the limit of in-flight messages or bytes") {
  Options options;
  options.inflight_messages_max = 2;
  options.inflight_bytes_max = 100;
  Progress progress = replicating_from({4});
  progress.on_sent({5}, 10);
  CHECK(progress.can_send(options));
  progress.on_sent({6}, 10);
  CHECK(!progress.can_send(options));
  progress.on_accepted({5});
  CHECK(progress.can_send(options));
  progress.on_sent({7}, 90);
  CHECK(!progress.can_send(options));
}

TEST_CASE("C7: reordered replies never decrease the match index") {
  Progress progress = replicating_from({4});
  progress.on_sent({5}, 1);
  progress.on_sent({6}, 1);
  progress.on_accepted({6});
  progress.on_accepted({5});
  CHECK(progress.match() == Index{6});
  CHECK(progress.next() == Index{7});
  CHECK(progress.inflight() == 0);
}

TEST_CASE("C8: a stale rejection at or below the match index is ignored") {
  Progress progress = replicating_from({6});
  CHECK(!progress.on_rejected({5}, {2}));
  CHECK(!progress.on_rejected({6}, {2}));
  CHECK(progress.match() == Index{6});
  CHECK(progress.state() == Progress::State::replicate);
}

TEST_CASE("a rejection moves the next index back to the last possible match, by at least one") {
  Progress progress({10});
  progress.on_sent({9}, 0);
  CHECK(progress.on_rejected({9}, {4}));
  CHECK(progress.next() == Index{5});
  CHECK(progress.on_rejected({4}, {4}));
  CHECK(progress.next() == Index{4});
  CHECK(!progress.on_rejected({7}, {1}));
}

TEST_CASE("C7: replies from before the current probe round do not change the state") {
  Progress progress = replicating_from({4});
  for (std::uint64_t last = 5; last <= 9; ++last) {
    progress.on_sent({last}, 1);
  }
  CHECK(progress.on_rejected({6}, {5}, 1));
  progress.set_probe_round(2);
  progress.on_sent({5}, 1);
  CHECK(!progress.on_rejected({5}, {4}, 1));
  progress.on_accepted({6}, {}, 1);
  CHECK(progress.match() == Index{6});
  CHECK(progress.state() == Progress::State::probe);
  progress.on_accepted({7}, {}, 2);
  CHECK(progress.state() == Progress::State::replicate);
  CHECK(progress.next() == Index{8});
}

TEST_CASE("C21: rejections at index 0 and 1 do not wrap around") {
  Progress progress({2});
  CHECK(progress.on_rejected({1}, {0}));
  CHECK(progress.next() == Index{1});
  CHECK(!progress.on_rejected({0}, {0}));
  CHECK(progress.next() == Index{1});
}

TEST_CASE("returning to the probe state drops in-flight messages and keeps the match index") {
  Progress progress = replicating_from({4});
  progress.on_sent({9}, 100);
  progress.become_probe();
  CHECK(progress.state() == Progress::State::probe);
  CHECK(progress.next() == Index{5});
  CHECK(progress.inflight() == 0);
}

namespace {

// Reference implementation: returns the highest index that a majority has reached.
Index naive_majority_index(const std::vector<Index>& matches) {
  Index best;
  for (const Index candidate : matches) {
    const auto count =
        std::ranges::count_if(matches, [&](Index index) { return index >= candidate; });
    if (static_cast<std::size_t>(count) >= quorum_size(matches.size())) {
      best = std::max(best, candidate);
    }
  }
  return best;
}

}  // namespace

TEST_CASE("M8: any two majorities intersect") {
  for (std::size_t voters = 1; voters <= 9; ++voters) {
    CHECK(2 * quorum_size(voters) > voters);
    CHECK(2 * (quorum_size(voters) - 1) <= voters);
  }
}

TEST_CASE("the majority index equals that of the reference implementation for random inputs") {
  Random random(7);
  for (int round = 0; round < 2000; ++round) {
    std::vector<Index> matches(1 + random.below(9));
    for (Index& index : matches) {
      index = {random.below(6)};
    }
    CHECK(majority_index(matches) == naive_majority_index(matches));
  }
}

TEST_CASE("an election is won with a majority and lost when a majority is impossible") {
  CHECK(tally_votes(1, 0, 1) == VoteOutcome::won);
  CHECK(tally_votes(1, 0, 2) == VoteOutcome::pending);
  CHECK(tally_votes(1, 1, 2) == VoteOutcome::lost);
  CHECK(tally_votes(2, 1, 3) == VoteOutcome::won);
  CHECK(tally_votes(1, 1, 3) == VoteOutcome::pending);
  CHECK(tally_votes(2, 2, 4) == VoteOutcome::lost);
  CHECK(tally_votes(2, 2, 5) == VoteOutcome::pending);
}

// The code below runs the data-driven test cases of etcd's quorum package (third-party reference
// data). Each case is a command with a configuration (cfg), an optional second one for joint
// quorums (cfgj), and each voter's match index or vote. Only the result, which is the last line of
// the expected output, is compared.

namespace {

struct QuorumCase {
  std::string command;  // "committed" or "vote"
  std::map<std::string, std::vector<std::string>> arguments;
  bool joint = false;
  std::string result;
  std::string line;
};

std::vector<std::string> split_list(std::string text) {
  std::ranges::replace(text, ',', ' ');
  std::istringstream in(text);
  std::vector<std::string> items;
  for (std::string item; in >> item;) {
    items.push_back(item);
  }
  return items;
}

QuorumCase parse_command(const std::string& line) {
  QuorumCase test_case{.command = line.substr(0, line.find(' ')), .line = line};
  for (std::size_t equals = line.find('='); equals != std::string::npos;
       equals = line.find('=', equals + 1)) {
    const std::size_t name_start = line.rfind(' ', equals) + 1;
    const std::string key = line.substr(name_start, equals - name_start);
    test_case.joint = test_case.joint || key == "cfgj";
    if (line[equals + 1] == '(') {
      test_case.arguments[key] =
          split_list(line.substr(equals + 2, line.find(')', equals) - equals - 2));
    }
  }
  return test_case;
}

std::vector<QuorumCase> read_cases(const std::filesystem::path& file) {
  std::vector<QuorumCase> cases;
  bool in_output = false;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    if (line == "----") {
      in_output = true;
    } else if (line.empty()) {
      in_output = false;
    } else if (in_output) {
      cases.back().result = line;
    } else if (line.front() != '#') {
      cases.push_back(parse_command(line));
    }
  }
  return cases;
}

// Maps each voter to its value in the list `argument`, or to "_" if it has none. The list covers
// the voters of both configurations, each once, in order of first appearance.
std::map<std::string, std::string> values_by_voter(const QuorumCase& test_case,
                                                   const std::string& argument) {
  std::vector<std::string> voters;
  for (const char* configuration : {"cfg", "cfgj"}) {
    const auto found = test_case.arguments.find(configuration);
    for (const std::string& voter :
         found == test_case.arguments.end() ? std::vector<std::string>{} : found->second) {
      if (std::ranges::find(voters, voter) == voters.end()) {
        voters.push_back(voter);
      }
    }
  }
  std::map<std::string, std::string> values;
  const auto values_it = test_case.arguments.find(argument);
  for (std::size_t i = 0; i < voters.size(); ++i) {
    const bool has_value = values_it != test_case.arguments.end() && i < values_it->second.size();
    values[voters[i]] = has_value ? values_it->second[i] : "_";
  }
  return values;
}

std::vector<std::string> values_for_configuration(
    const QuorumCase& test_case,
    const std::string& configuration,
    const std::map<std::string, std::string>& values) {
  std::vector<std::string> selected;
  if (const auto found = test_case.arguments.find(configuration);
      found != test_case.arguments.end()) {
    for (const std::string& voter : found->second) {
      selected.push_back(values.at(voter));
    }
  }
  return selected;
}

Index committed_index(const std::vector<std::string>& matches) {
  std::vector<Index> indexes;
  for (const std::string& match : matches) {
    indexes.push_back({match == "_" ? 0 : std::stoull(match)});
  }
  return majority_index(indexes);
}

VoteOutcome vote_outcome(const std::vector<std::string>& votes) {
  const auto count_votes = [&](const char* value) {
    return static_cast<std::size_t>(std::ranges::count(votes, value));
  };
  return tally_votes(count_votes("y"), count_votes("n"), votes.size());
}

// Returns the outcome of a joint vote, which must be won in both configurations.
VoteOutcome joint_outcome(VoteOutcome a, VoteOutcome b) {
  if (a == VoteOutcome::lost || b == VoteOutcome::lost) {
    return VoteOutcome::lost;
  }
  return a == b ? a : VoteOutcome::pending;
}

std::string format_result(Index index) {
  return index.value == std::numeric_limits<std::uint64_t>::max() ? "∞"
                                                                  : std::to_string(index.value);
}

std::string format_result(VoteOutcome outcome) {
  switch (outcome) {
    case VoteOutcome::pending:
      return "VotePending";
    case VoteOutcome::lost:
      return "VoteLost";
    case VoteOutcome::won:
      return "VoteWon";
  }
  return "";
}

std::string evaluate(const QuorumCase& test_case) {
  if (test_case.command == "committed") {
    const auto values = values_by_voter(test_case, "idx");
    return format_result(
        std::min(committed_index(values_for_configuration(test_case, "cfg", values)),
                 committed_index(values_for_configuration(test_case, "cfgj", values))));
  }
  const auto values = values_by_voter(test_case, "votes");
  return format_result(
      joint_outcome(vote_outcome(values_for_configuration(test_case, "cfg", values)),
                    vote_outcome(values_for_configuration(test_case, "cfgj", values))));
}

// Returns the expected result, normalizing etcd's "<empty majority quorum>∞" to "∞".
std::string expected_result(const QuorumCase& test_case) {
  return test_case.result.ends_with("∞") ? "∞" : test_case.result;
}

}  // namespace

TEST_CASE("simple and joint quorums give the same commit indexes and vote results as etcd") {
  const auto cases = test::oracle_directory_or_skip("etcd-raft/quorum");
  if (!cases) {
    return;
  }
  std::size_t case_count = 0;
  for (const char* file :
       {"majority_commit.txt", "majority_vote.txt", "joint_commit.txt", "joint_vote.txt"}) {
    for (const QuorumCase& test_case : read_cases(*cases / file)) {
      CAPTURE(file);
      CAPTURE(test_case.line);
      CHECK(evaluate(test_case) == expected_result(test_case));
      ++case_count;
    }
  }
  CHECK(case_count > 80);
}

}  // namespace graftd::raft
