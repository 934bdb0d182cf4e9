#include "viz/check/property.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::viz::check {
namespace {

constexpr std::size_t terms_max = 1024;

// The leader of a term has everything that was committed in earlier ones (thesis figure 3.2).
class LeaderCompleteness final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    if (const auto* role = std::get_if<RoleChange>(&seen.body)) {
      if (role->to == "leader") {
        elected(seen, *role, model, report);
      }
    } else if (const auto* commit = std::get_if<Commit>(&seen.body)) {
      committed(seen, commit->to, model, report);
    }
  }

  void settle(const Model& model, Report& report, bool ends) override {
    waiting_.settle(model, ends, [&](const Pair& pair, Wait wait) {
      return decide(pair, wait, model, report);
    });
  }

 private:
  struct Leader {
    std::string node;
    Place tip;
    std::string id;
  };

  struct Committed {
    Place place;
    std::string id;
  };

  struct Pair {
    std::uint64_t term = 0;
    Leader leader;
    Committed committed;
  };

  void elected(const Seen& seen, const RoleChange& role, const Model& model, Report& report) {
    const Leader leader{seen.node, role.tip, id_of(seen)};
    leaders_.try_emplace(seen.term, leader);
    keep_highest(leaders_, terms_max);
    const Committed* highest = nullptr;
    for (const auto& [term, committed] : committed_) {
      if (term < seen.term &&
          (highest == nullptr || highest->place.index < committed.place.index)) {
        highest = &committed;
      }
    }
    if (highest != nullptr) {
      compare({seen.term, leader, *highest}, model, report);
    }
  }

  void committed(const Seen& seen, const Place& place, const Model& model, Report& report) {
    Committed& highest = committed_[seen.term];
    if (place.index > highest.place.index) {
      highest = {place, id_of(seen)};
    }
    keep_highest(committed_, terms_max);
    // A leader of a later term may have been told of first.
    for (auto it = leaders_.upper_bound(seen.term); it != leaders_.end(); ++it) {
      compare({it->first, it->second, {place, id_of(seen)}}, model, report);
    }
  }

  void compare(Pair pair, const Model& model, Report& report) {
    if (!decide(pair, Wait::goes_on, model, report)) {
      waiting_.add(std::move(pair), model);
    }
  }

  static bool decide(const Pair& pair, Wait wait, const Model& model, Report& report) {
    switch (model.entries().contains(pair.leader.tip, pair.committed.place)) {
      case Answer::yes:
        report.held();
        return true;
      case Answer::no:
        report.violated(pair.leader.node + " leads term " + std::to_string(pair.term) +
                            " without " + entry_text(pair.committed.place.index) +
                            ", which was committed before",
                        {pair.committed.id, pair.leader.id});
        return true;
      case Answer::unknown:
        break;
    }
    if (wait == Wait::goes_on) {
      return false;
    }
    report.unknown("the entries before a leader's last one are not known", {pair.leader.id});
    return true;
  }

  std::map<std::uint64_t, Leader> leaders_;
  std::map<std::uint64_t, Committed> committed_;
  Deferred<Pair> waiting_;
};

// The commit a leader reaches by counting replicas, if that is what was seen.
const Commit* counted_commit(const Seen& seen) {
  const auto* commit = std::get_if<Commit>(&seen.body);
  return commit != nullptr && commit->by_quorum ? commit : nullptr;
}

// A leader counts replicas only of entries of its own term (thesis §3.6.2, figure 3.7).
class CommitRule final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const Commit* commit = counted_commit(seen);
    if (commit == nullptr) {
      return;
    }
    const std::string& role = model.teller(seen).role;
    if (commit->to.term != seen.term) {
      report.violated(seen.node + " leads term " + std::to_string(seen.term) + " and commits " +
                          entry_text(commit->to.index) + " of term " +
                          std::to_string(commit->to.term) + " by counting replicas",
                      {id_of(seen)});
    } else if (!role.empty() && role != "leader") {
      report.violated(seen.node + " commits by counting replicas but is not the leader",
                      {id_of(seen)});
    } else {
      report.held();
    }
  }
};

// What a leader commits is on its disk or acknowledged to it, by a majority of its voters. That who
// acknowledges has it on its disk is for PersistBeforeReply.
class CommitQuorum final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const Commit* commit = counted_commit(seen);
    if (commit == nullptr) {
      return;
    }
    const NodeModel& node = model.teller(seen);
    if (node.configurations.empty()) {
      report.unknown("the configuration of " + seen.node + " is not known", {id_of(seen)});
      return;
    }
    const std::vector<Voter>& voters = node.configurations.back().voters;
    const std::size_t needed = voters.size() / 2 + 1;
    const auto have = static_cast<std::size_t>(
        std::count_if(voters.begin(), voters.end(), [&](const Voter& voter) {
          return has(node, voter.name, commit->to.index);
        }));
    if (have >= needed) {
      report.held();
    } else if (node.full != true || !node.heard.all || !node.durable) {
      report.unknown("the acknowledgments sent to " + seen.node + " are not known", {id_of(seen)});
    } else {
      report.violated(seen.node + " commits " + entry_text(commit->to.index) + ", which only " +
                          std::to_string(have) + " of " + std::to_string(voters.size()) +
                          " voters have on their disks",
                      {id_of(seen)});
    }
  }

 private:
  static bool has(const NodeModel& leader, const std::string& voter, std::uint64_t index) {
    if (voter == leader.name) {
      return leader.durable && leader.durable->index >= index;
    }
    const auto match = leader.heard.acknowledged.find(voter);
    return match != leader.heard.acknowledged.end() && match->second >= index;
  }
};

// A follower commits and acknowledges only what its leader showed it to match: behind it, its log
// may go on with entries of another leader.
class CommitVerified final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const NodeModel& node = model.teller(seen);
    if (const auto* message = std::get_if<MessageSeen>(&seen.body)) {
      if (!message->received && message->kind == MessageSeen::Kind::append_reply &&
          message->accepted) {
        look_at_answer(seen, *message, node.heard, report);
      }
    } else if (const auto* commit = std::get_if<Commit>(&seen.body)) {
      if (commit->by_leader) {
        look_at_commit(seen, *commit, node, report);
      }
    }
  }

 private:
  static void look_at_answer(const Seen& seen,
                             const MessageSeen& answer,
                             const Heard& heard,
                             Report& report) {
    if (!heard.matched || !heard.all) {
      report.unknown("the messages that " + seen.node + " received are not known", {id_of(seen)});
    } else if (answer.match <= *heard.matched) {
      report.held();
    } else {
      report.violated(seen.node + " acknowledges entries up to " + std::to_string(answer.match) +
                          ", but matched its leader only up to " + std::to_string(*heard.matched),
                      {id_of(seen)});
    }
  }

  static void look_at_commit(const Seen& seen,
                             const Commit& commit,
                             const NodeModel& node,
                             Report& report) {
    const std::uint64_t matched = node.heard.matched.value_or(0);
    if (commit.to.index <= matched) {
      report.held();
    } else if (node.full != true || !node.heard.all) {
      report.unknown("the messages that " + seen.node + " received are not known", {id_of(seen)});
    } else {
      report.violated(seen.node + " commits up to " + std::to_string(commit.to.index) +
                          ", but matched its leader only up to " + std::to_string(matched),
                      {id_of(seen)});
    }
  }
};

}  // namespace

void add_commit_properties(std::vector<Property>& properties) {
  properties.push_back(
      {"leader-completeness", "Leader completeness", std::make_unique<LeaderCompleteness>(), {}});
  properties.push_back({"commit-rule", "Commit rule", std::make_unique<CommitRule>(), {}});
  properties.push_back({"commit-quorum", "Commit quorum", std::make_unique<CommitQuorum>(), {}});
  properties.push_back(
      {"commit-verified", "Commit verified", std::make_unique<CommitVerified>(), {}});
}

}  // namespace graftd::viz::check
