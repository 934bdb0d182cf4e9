#include "viz/eventlog/log_observations.hpp"

#include "viz/timeline/timeline_builder.hpp"

#include <optional>
#include <utility>

namespace graftd::viz::eventlog {
namespace {

std::vector<timeline::Body> infer_changes(const ingest::StoredEvent& event,
                                          const NodeState& previous) {
  const ingest::NodeChange& change = event.change;
  const bool is_new_term = event.term > previous.term;
  std::vector<timeline::Body> changes;
  // A program logs several lines at startup, but only one of them has the type "node.start".
  const bool is_start = event.type == "node.start";
  if (is_start) {
    changes.emplace_back(timeline::Started{.had_data = event.term > 0, .voters = {}});
  }
  if (change.stopped && !previous.stopped) {
    changes.emplace_back(timeline::Exited{});
  }
  const std::optional<timeline::Role> role = timeline::parse_role(change.role.value_or(""));
  if (role && !is_start && !change.stopped && (change.role != previous.role || previous.stopped)) {
    changes.emplace_back(timeline::RoleChanged{.role = *role});
  }
  const std::string& leader = change.leader ? *change.leader : previous.leader;
  if (!leader.empty() && leader != event.node && (leader != previous.leader || is_new_term)) {
    changes.emplace_back(timeline::Following{leader});
  }
  if (change.vote && !change.vote->empty() && (change.vote != previous.vote || is_new_term)) {
    changes.emplace_back(timeline::VoteCast{.candidate = *change.vote, .granted = true});
  }
  if (changes.empty() && (is_new_term || previous.stopped)) {
    changes.emplace_back(timeline::Alive{});
  }
  return changes;
}

}  // namespace

std::vector<timeline::Observation> infer_observations(const ingest::StoredEvent& event,
                                                      const ClusterView& view) {
  std::vector<timeline::Observation> observations;
  if (!event.from_member) {
    return observations;
  }
  const auto node = view.nodes().find(event.node);
  const std::int64_t at_us = event.time_ns / 1000;
  for (timeline::Body& body :
       infer_changes(event, node == view.nodes().end() ? NodeState() : node->second)) {
    observations.push_back({.when = {at_us, at_us},
                            .member = event.node,
                            .term = event.term,
                            .evidence = "",
                            .inferred = true,
                            .body = std::move(body)});
  }
  return observations;
}

}  // namespace graftd::viz::eventlog
