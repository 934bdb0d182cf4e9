#include "viz/raft/lessons/missing_rule.hpp"

#include "viz/raft/lessons/wording.hpp"

#include <algorithm>
#include <utility>

namespace graftd::lessons {

namespace {

std::string word_choice(const NodeId& voter, const NodeId& candidate) {
  return voter == candidate ? "itself" : candidate.text;
}

}  // namespace

void MissingRuleReport::on_delivery(const raft::Message& message, const raft::State& receiver) {
  first_conflict_.reset();
  if (const auto* request = std::get_if<raft::AppendRequest>(&message.body)) {
    const auto conflict = std::ranges::find_if(request->entries, [&](const Entry& entry) {
      return receiver.log.contains(entry.index) && receiver.log.term_at(entry.index) != entry.term;
    });
    if (conflict != request->entries.end()) {
      first_conflict_ = conflict->index;
    }
  }
}

void MissingRuleReport::on_event(const event::Event& event) {
  term_ = event.term;
  if (const auto* truncation = std::get_if<event::LogTruncate>(&event.body)) {
    truncation_ = *truncation;
  }
  const auto* vote = std::get_if<event::Vote>(&event.body);
  if (vote == nullptr) {
    return;
  }
  vote_ = *vote;
  const auto lost = lost_votes_.find(event.node);
  if (vote->granted && !vote->pre_vote && lost != lost_votes_.end() &&
      lost->second.term == vote->term && lost->second.vote != vote->candidate) {
    sentences_.emplace_back(event.node.text,
                            "With the rule, @ would refuse, because [it has|each has] already "
                            "voted for {0} in term {1}.",
                            word_choice(event.node, lost->second.vote.value_or(NodeId{})),
                            vote->term.value);
  }
}

void MissingRuleReport::on_vote_lost(const NodeId& id, const raft::HardState& lost) {
  raft::HardState& first = lost_votes_[id];
  if (first.term != lost.term) {
    first = lost;
  }
  sentences_.emplace_back(
      id.text,
      "With the rule, @ would [|each ]remember having voted for {0} in term {1}.",
      word_choice(id, first.vote.value_or(NodeId{})),
      first.term.value);
}

void MissingRuleReport::on_deviation(const NodeId& id, scenarios::Rule rule) {
  switch (rule) {
    case scenarios::Rule::election_restriction:
    case scenarios::Rule::last_term:
      word_vote(id.text);
      break;
    case scenarios::Rule::keep_matching:
      word_truncation(id.text);
      break;
    case scenarios::Rule::commit_rule:
      sentences_.emplace_back(id.text,
                              "With the rule, @ would not commit until a majority had an entry "
                              "from [its|their] own term, {0}.",
                              term_.value);
      break;
    case scenarios::Rule::read_confirmation:
      sentences_.emplace_back(id.text,
                              "With the rule, @ would not allow the read until a majority had "
                              "replied to a new heartbeat.");
      break;
    case scenarios::Rule::durable_vote:
      break;  // See on_vote_lost().
  }
}

void MissingRuleReport::word_vote(const std::string& voter) {
  if (!vote_) {
    return;  // The event waits for a disk write that is held.
  }
  if (vote_->granted) {
    sentences_.emplace_back(
        voter,
        "With the rule, @ would refuse, because [its log is|their logs are] more up to date.");
  } else {
    sentences_.emplace_back(voter,
                            "With the rule, @ would not refuse, because the last entry of {0} has "
                            "a later term.",
                            vote_->candidate.text);
  }
}

void MissingRuleReport::word_truncation(const std::string& follower) {
  if (truncation_) {
    const Index last_kept = first_conflict_ ? first_conflict_->prev() : truncation_->old_last;
    sentences_.emplace_back(
        follower,
        "With the rule, @ would keep {0}, because a follower deletes entries only at a conflict.",
        word_entries(truncation_->from, last_kept));
  }
}

std::vector<Sentence> MissingRuleReport::drain() {
  vote_.reset();
  truncation_.reset();
  return std::exchange(sentences_, {});
}

}  // namespace graftd::lessons
