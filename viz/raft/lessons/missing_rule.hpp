#pragma once

#include "viz/raft/lessons/sentence.hpp"
#include "viz/raft/scenarios/scenario_cluster.hpp"

#include <map>
#include <optional>
#include <vector>

namespace graftd::lessons {

// Makes the sentences that begin with "With the rule, ", which say what a server would have done
// if a rule were not missing. Not thread-safe.
class MissingRuleReport {
 public:
  // These four are called like those of scenarios::Observer. `receiver` is the state before the
  // message is processed.
  void on_delivery(const raft::Message& message, const raft::State& receiver);
  void on_event(const event::Event& event);
  void on_deviation(const NodeId& id, scenarios::Rule rule);
  void on_vote_lost(const NodeId& id, const raft::HardState& lost);

  // Returns the sentences since the last call.
  std::vector<Sentence> drain();

 private:
  void word_vote(const std::string& voter);
  void word_truncation(const std::string& follower);

  // What the server that is processing an input has received and done.
  std::optional<Index> first_conflict_;  // Between an AppendEntries request and the log.
  std::optional<event::Vote> vote_;
  std::optional<event::LogTruncate> truncation_;
  Term term_;

  std::map<NodeId, raft::HardState> lost_votes_;  // Each server's first in its latest such term.
  std::vector<Sentence> sentences_;
};

}  // namespace graftd::lessons
