#include "core/raft/progress.hpp"

#include "core/random.hpp"
#include "test/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace graftd {

namespace {

Progress replicating_from(Index match) {
  Progress progress(match.next());
  progress.accepted(match);
  return progress;
}

}  // namespace

TEST_CASE("a probe goes out once and waits") {
  const RaftOptions options;
  Progress progress({5});
  CHECK(progress.may_send(options));
  progress.sent({5}, 10);
  CHECK(!progress.may_send(options));
  CHECK(progress.next() == Index{5});
  progress.allow_probe();
  CHECK(progress.may_send(options));
}

TEST_CASE("an accepted probe opens the window") {
  Progress progress({5});
  progress.sent({5}, 10);
  progress.accepted({5});
  CHECK(progress.state() == Progress::State::replicate);
  CHECK(progress.match() == Index{5});
  CHECK(progress.next() == Index{6});
}

TEST_CASE("G7: the window closes at its limit of messages, and of bytes") {
  RaftOptions options;
  options.inflight_messages_max = 2;
  options.inflight_bytes_max = 100;
  Progress progress = replicating_from({4});
  progress.sent({5}, 10);
  CHECK(progress.may_send(options));
  progress.sent({6}, 10);
  CHECK(!progress.may_send(options));
  progress.accepted({5});
  CHECK(progress.may_send(options));
  progress.sent({7}, 90);
  CHECK(!progress.may_send(options));
}

TEST_CASE("C7: answers that overtake each other never take a match back") {
  Progress progress = replicating_from({4});
  progress.sent({5}, 1);
  progress.sent({6}, 1);
  progress.accepted({6});
  progress.accepted({5});
  CHECK(progress.match() == Index{6});
  CHECK(progress.next() == Index{7});
  CHECK(progress.inflight() == 0);
}

TEST_CASE("C8: a late rejection of what is known to match says nothing") {
  Progress progress = replicating_from({6});
  CHECK(!progress.rejected({5}, {2}));
  CHECK(!progress.rejected({6}, {2}));
  CHECK(progress.match() == Index{6});
  CHECK(progress.state() == Progress::State::replicate);
}

TEST_CASE("a rejection goes back to where the logs may agree, and always by one at least") {
  Progress progress({10});
  progress.sent({9}, 0);
  CHECK(progress.rejected({9}, {4}));
  CHECK(progress.next() == Index{5});
  CHECK(progress.rejected({4}, {4}));
  CHECK(progress.next() == Index{4});
  CHECK(!progress.rejected({7}, {1}));
}

TEST_CASE("C7: answers from before a probe start nothing anew") {
  Progress progress = replicating_from({4});
  for (std::uint64_t last = 5; last <= 9; ++last) {
    progress.sent({last}, 1);
  }
  CHECK(progress.rejected({6}, {5}, 1));
  progress.probe_in(2);
  progress.sent({5}, 1);
  CHECK(!progress.rejected({5}, {4}, 1));
  progress.accepted({6}, {}, 1);
  CHECK(progress.match() == Index{6});
  CHECK(progress.state() == Progress::State::probe);
  progress.accepted({7}, {}, 2);
  CHECK(progress.state() == Progress::State::replicate);
  CHECK(progress.next() == Index{8});
}

TEST_CASE("C21: rejections at index 0 and 1 do not wrap around") {
  Progress progress({2});
  CHECK(progress.rejected({1}, {0}));
  CHECK(progress.next() == Index{1});
  CHECK(!progress.rejected({0}, {0}));
  CHECK(progress.next() == Index{1});
}

TEST_CASE("a broken stream forgets what was under way and keeps what matches") {
  Progress progress = replicating_from({4});
  progress.sent({9}, 100);
  progress.probe_again();
  CHECK(progress.state() == Progress::State::probe);
  CHECK(progress.next() == Index{5});
  CHECK(progress.inflight() == 0);
}

namespace {

// By definition: the largest index that a majority has reached.
Index by_counting(const std::vector<Index>& reached) {
  Index best;
  for (const Index candidate : reached) {
    const auto have =
        std::ranges::count_if(reached, [&](Index index) { return index >= candidate; });
    if (static_cast<std::size_t>(have) >= majority_of(reached.size())) {
      best = std::max(best, candidate);
    }
  }
  return best;
}

}  // namespace

TEST_CASE("M8: two majorities always meet") {
  for (std::size_t voters = 1; voters <= 9; ++voters) {
    CHECK(2 * majority_of(voters) > voters);
    CHECK(2 * (majority_of(voters) - 1) <= voters);
  }
}

TEST_CASE("the majority index is what counting gives, for any numbers") {
  Random random(7);
  for (int round = 0; round < 2000; ++round) {
    std::vector<Index> reached(1 + random.below(9));
    for (Index& index : reached) {
      index = {random.below(6)};
    }
    CHECK(majority_index(reached) == by_counting(reached));
  }
}

TEST_CASE("an election is won by a majority and lost when none is possible") {
  CHECK(outcome_of(1, 0, 1) == VoteOutcome::won);
  CHECK(outcome_of(1, 0, 2) == VoteOutcome::pending);
  CHECK(outcome_of(1, 1, 2) == VoteOutcome::lost);
  CHECK(outcome_of(2, 1, 3) == VoteOutcome::won);
  CHECK(outcome_of(1, 1, 3) == VoteOutcome::pending);
  CHECK(outcome_of(2, 2, 4) == VoteOutcome::lost);
  CHECK(outcome_of(2, 2, 5) == VoteOutcome::pending);
}

// Plays the data-driven cases of etcd's quorum package (third-party reference data):
// commands with the configuration (cfg), a second one for joint quorums (cfgj), and what each voter
// has reached or answered. Only the result, the last line of a block, is compared.

namespace {

struct Case {
  std::string command;  // "committed" or "vote"
  std::map<std::string, std::vector<std::string>> arguments;
  bool joint = false;
  std::string result;
  std::string line;
};

std::vector<std::string> list_of(std::string text) {
  std::ranges::replace(text, ',', ' ');
  std::istringstream in(text);
  std::vector<std::string> items;
  for (std::string item; in >> item;) {
    items.push_back(item);
  }
  return items;
}

Case parse_command(const std::string& line) {
  Case one{.command = line.substr(0, line.find(' ')), .line = line};
  for (std::size_t sign = line.find('='); sign != std::string::npos;
       sign = line.find('=', sign + 1)) {
    const std::size_t name = line.rfind(' ', sign) + 1;
    const std::string key = line.substr(name, sign - name);
    one.joint = one.joint || key == "cfgj";
    if (line[sign + 1] == '(') {
      one.arguments[key] = list_of(line.substr(sign + 2, line.find(')', sign) - sign - 2));
    }
  }
  return one;
}

std::vector<Case> read_cases(const std::filesystem::path& file) {
  std::vector<Case> all;
  bool in_output = false;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    if (line == "----") {
      in_output = true;
    } else if (line.empty()) {
      in_output = false;
    } else if (in_output) {
      all.back().result = line;
    } else if (line.front() != '#') {
      all.push_back(parse_command(line));
    }
  }
  return all;
}

// The values belong to the voters of both configurations, each once, in the order of first mention.
std::map<std::string, std::string> values_by_voter(const Case& one, const std::string& argument) {
  std::vector<std::string> voters;
  for (const char* configuration : {"cfg", "cfgj"}) {
    const auto found = one.arguments.find(configuration);
    for (const std::string& voter :
         found == one.arguments.end() ? std::vector<std::string>{} : found->second) {
      if (std::ranges::find(voters, voter) == voters.end()) {
        voters.push_back(voter);
      }
    }
  }
  std::map<std::string, std::string> values;
  const auto given = one.arguments.find(argument);
  for (std::size_t i = 0; i < voters.size(); ++i) {
    const bool known = given != one.arguments.end() && i < given->second.size();
    values[voters[i]] = known ? given->second[i] : "_";
  }
  return values;
}

std::vector<std::string> of_voters(const Case& one,
                                   const std::string& configuration,
                                   const std::map<std::string, std::string>& values) {
  std::vector<std::string> some;
  if (const auto found = one.arguments.find(configuration); found != one.arguments.end()) {
    for (const std::string& voter : found->second) {
      some.push_back(values.at(voter));
    }
  }
  return some;
}

Index committed(const std::vector<std::string>& reached) {
  std::vector<Index> indexes;
  for (const std::string& one : reached) {
    indexes.push_back({one == "_" ? 0 : std::stoull(one)});
  }
  return majority_index(indexes);
}

VoteOutcome vote(const std::vector<std::string>& votes) {
  const auto given = [&](const char* what) {
    return static_cast<std::size_t>(std::ranges::count(votes, what));
  };
  return outcome_of(given("y"), given("n"), votes.size());
}

// Of two quorums that both have to agree.
VoteOutcome both(VoteOutcome a, VoteOutcome b) {
  if (a == VoteOutcome::lost || b == VoteOutcome::lost) {
    return VoteOutcome::lost;
  }
  return a == b ? a : VoteOutcome::pending;
}

std::string print(Index index) {
  return index.value == std::numeric_limits<std::uint64_t>::max() ? "∞"
                                                                  : std::to_string(index.value);
}

std::string print(VoteOutcome outcome) {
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

std::string solve(const Case& one) {
  if (one.command == "committed") {
    const auto values = values_by_voter(one, "idx");
    return print(std::min(committed(of_voters(one, "cfg", values)),
                          committed(of_voters(one, "cfgj", values))));
  }
  const auto values = values_by_voter(one, "votes");
  return print(both(vote(of_voters(one, "cfg", values)), vote(of_voters(one, "cfgj", values))));
}

// "<empty majority quorum>∞" is an infinite index, too.
std::string result_of(const Case& one) { return one.result.ends_with("∞") ? "∞" : one.result; }

}  // namespace

TEST_CASE("majorities, alone and joint, commit and vote as etcd's do") {
  const auto cases = test::oracle_folder_or_skip("etcd-raft/quorum");
  if (!cases) {
    return;
  }
  std::size_t played = 0;
  for (const char* file :
       {"majority_commit.txt", "majority_vote.txt", "joint_commit.txt", "joint_vote.txt"}) {
    for (const Case& one : read_cases(*cases / file)) {
      CAPTURE(file);
      CAPTURE(one.line);
      CHECK(solve(one) == result_of(one));
      ++played;
    }
  }
  CHECK(played > 80);
}

}  // namespace graftd
