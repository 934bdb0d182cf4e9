#include "viz/raft/check/property.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

namespace graftd::viz::check {
namespace {

constexpr std::size_t votes_max = 4096;

std::string in_term(std::uint64_t term) { return fmt::format(" in term {}", term); }

// Checks that each term has at most one leader (thesis figure 3.2).
class ElectionSafety final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    static_cast<void>(model);
    if (const auto* role = std::get_if<RoleChange>(&event.body)) {
      if (role->to == "leader") {
        record_leader(event.term, event.node, event_id(event), report);
      }
    } else if (const auto* commit = std::get_if<Commit>(&event.body)) {
      if (commit->by_quorum) {
        record_leader(event.term, event.node, event_id(event), report);
      }
    } else if (const auto* message = std::get_if<MessageEvent>(&event.body)) {
      if (message->kind == MessageEvent::Kind::append && message->received) {
        record_leader(message->term, message->peer, event_id(event), report);
      }
    }
  }

 private:
  void record_leader(std::uint64_t term, const std::string& node, std::string id, Report& report) {
    const auto [known, added] = leaders_.try_emplace(term, node, id);
    if (added) {
      report.record_pass();
      keep_highest(leaders_, votes_max);
    } else if (known->second.first != node) {
      report.record_violation(
          fmt::format("{} and {} both lead{}", known->second.first, node, in_term(term)),
          {known->second.second, std::move(id)});
    }
  }

  // Term -> (leader, event ID).
  std::map<std::uint64_t, std::pair<std::string, std::string>> leaders_;
};

// Checks that a node votes for at most one candidate per term, even across restarts. A node with a
// wiped data directory counts as a different node. If the storage ID is unknown, only the votes of
// one incarnation are compared.
class OneVote final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const std::uint64_t storage_id = model.emitter(event).storage_id;
    if (const auto* vote = std::get_if<VoteCast>(&event.body)) {
      if (vote->granted && !vote->pre_vote) {
        record_vote(event, storage_id, vote->term, vote->candidate, report);
      }
    } else if (const auto* state = std::get_if<HardState>(&event.body)) {
      record_vote(event, storage_id, state->term, state->voted_for, report);
    } else if (const auto* start = std::get_if<Start>(&event.body)) {
      record_vote(event, start->storage_id, start->term, start->voted_for, report);
    }
  }

 private:
  struct Vote {
    std::string candidate;
    std::string id;
  };

  // A voter and its incarnation, which is 0 if the storage ID is known.
  using VoterKey = std::pair<Voter, std::uint64_t>;

  // Returns the votes of `voter` by term. Evicts the oldest voter if a new one exceeds the limit.
  std::map<std::uint64_t, Vote>& votes_of(const VoterKey& voter) {
    if (!votes_.contains(voter)) {
      voter_order_.push_back(voter);
      if (voter_order_.size() > voters_max) {
        votes_.erase(voter_order_.front());
        voter_order_.pop_front();
      }
    }
    return votes_[voter];
  }

  void record_vote(const Event& event,
                   std::uint64_t storage_id,
                   std::uint64_t term,
                   const std::string& candidate,
                   Report& report) {
    if (candidate.empty()) {
      return;
    }
    const std::uint64_t incarnation = storage_id == 0 ? event.incarnation : 0;
    auto& votes = votes_of({{event.node, storage_id}, incarnation});
    const auto [known, added] = votes.try_emplace(term, Vote{candidate, event_id(event)});
    if (added) {
      report.record_pass();
      keep_highest(votes, votes_max);
    } else if (known->second.candidate != candidate) {
      report.record_violation(fmt::format("{} votes for {} and for {}{}",
                                          event.node,
                                          known->second.candidate,
                                          candidate,
                                          in_term(term)),
                              {known->second.id, event_id(event)});
    }
  }

  static constexpr std::size_t voters_max = 256;
  std::map<VoterKey, std::map<std::uint64_t, Vote>> votes_;
  std::deque<VoterKey> voter_order_;  // The keys of votes_, oldest first.
};

// Checks that a majority of the voters in a leader's configuration voted for it in its term. The
// votes that the leader claims are compared with the replies that it received or, if those are not
// traced, with the voters' own events. Timestamps are not used, because the clocks of different
// nodes do not prove an order.
class ElectionQuorum final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    if (const auto* vote = std::get_if<VoteCast>(&event.body)) {
      if (vote->granted && !vote->pre_vote) {
        record_vote(vote->term, event.node, vote->candidate);
      }
    } else if (const auto* start = std::get_if<Start>(&event.body)) {
      // The node may have voted just before a crash that lost the `vote` event.
      record_vote(start->term, event.node, start->voted_for);
    } else if (const auto* role = std::get_if<RoleChange>(&event.body)) {
      if (role->to == "leader") {
        on_elected(event, *role, model, report);
      }
    }
  }

  void resolve(const Model& model, Report& report, bool at_end) override {
    deferred_.resolve(model, at_end, [&](const Election& election, WaitStatus wait) {
      return try_resolve(election, wait, report);
    });
  }

 private:
  struct Election {
    std::uint64_t term = 0;
    std::string leader;
    std::string id;
    std::vector<std::string> votes;  // The voters that the leader claims, excluding itself.
    std::size_t needed = 0;          // How many of `votes` are required.
  };

  struct Vote {
    std::uint64_t term = 0;
    std::string voter;
    std::string candidate;
    auto operator<=>(const Vote&) const = default;
  };

  void record_vote(std::uint64_t term, const std::string& voter, const std::string& candidate) {
    if (!candidate.empty()) {
      votes_.insert({term, voter, candidate});
      keep_highest(votes_, votes_max);
    }
  }

  // Returns the voters at the time of the election, or null if the model lacks that configuration.
  static const std::vector<Voter>* current_voters(const RoleChange& role, const NodeModel& node) {
    if (node.configurations.empty()) {
      return nullptr;
    }
    const VoterConfig& last = node.configurations.back();
    return role.config_index && *role.config_index != last.index ? nullptr : &last.voters;
  }

  void on_elected(const Event& event, const RoleChange& role, const Model& model, Report& report) {
    const NodeModel& node = model.emitter(event);
    const std::vector<Voter>* voters = current_voters(role, node);
    if (voters == nullptr) {
      report.record_unknown(fmt::format("the configuration of {} is not known", event.node),
                            {event_id(event)});
      return;
    }
    Election election{.term = event.term,
                      .leader = event.node,
                      .id = event_id(event),
                      .votes = {},
                      .needed = voters->size() / 2 + 1};
    for (const Voter& voter : *voters) {
      if (std::find(role.votes.begin(), role.votes.end(), voter.name) == role.votes.end()) {
        continue;
      }
      if (voter.name == event.node) {
        --election.needed;
      } else {
        election.votes.push_back(voter.name);
      }
    }
    if (election.votes.size() < election.needed) {
      report.record_violation(fmt::format("{} leads{} with the votes of only {} of {} voters",
                                          event.node,
                                          in_term(event.term),
                                          role.votes.size(),
                                          voters->size()),
                              {election.id});
    } else if (node.full_trace == true && node.received.complete) {
      check_received_votes(election, node.received, report);
    } else if (!try_resolve(election, WaitStatus::pending, report)) {
      deferred_.add(std::move(election), model);
    }
  }

  static void check_received_votes(const Election& election,
                                   const ReceivedInTerm& received,
                                   Report& report) {
    std::string missing_voter;
    std::size_t granted = 0;
    for (const std::string& voter : election.votes) {
      const bool has_vote = received.votes.contains(voter);
      granted += has_vote ? 1U : 0U;
      if (!has_vote) {
        missing_voter = voter;
      }
    }
    if (granted >= election.needed) {
      report.record_pass();
    } else {
      report.record_violation(fmt::format("{} leads{} with a vote that {} did not grant",
                                          election.leader,
                                          in_term(election.term),
                                          missing_voter),
                              {election.id});
    }
  }

  bool try_resolve(const Election& election, WaitStatus wait, Report& report) const {
    const auto granted =
        std::count_if(election.votes.begin(), election.votes.end(), [&](const std::string& voter) {
          return votes_.contains({election.term, voter, election.leader});
        });
    if (static_cast<std::size_t>(granted) >= election.needed) {
      report.record_pass();
      return true;
    }
    if (wait == WaitStatus::pending) {
      return false;
    }
    report.record_unknown("voters' events were lost, so their votes cannot be verified",
                          {election.id});
    return true;
  }

  std::set<Vote> votes_;
  DeferredChecks<Election> deferred_;
};

}  // namespace

void add_election_properties(std::vector<Property>& properties) {
  properties.push_back({"election-safety",
                        "Election safety",
                        "no election was seen",
                        std::make_unique<ElectionSafety>(),
                        {},
                        true});
  properties.push_back(
      {"one-vote", "One vote per term", "no vote was seen", std::make_unique<OneVote>(), {}, true});
  properties.push_back({"election-quorum",
                        "Election quorum",
                        "no election was seen",
                        std::make_unique<ElectionQuorum>(),
                        {}});
}

}  // namespace graftd::viz::check
