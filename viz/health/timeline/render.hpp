#pragma once

#include "viz/health/timeline/failure.hpp"
#include "viz/health/timeline/timeline.hpp"

#include <vector>

// Writes the incidents in English. Their steps are not sorted yet, and have no member states.

namespace graftd::viz::timeline {

// Returns the incident about `failure`.
Incident render_failure(const Failure& failure, const Records& records, const RaftHistory& history);

// Returns what the members did during `failure`.
std::vector<Step> render_failure_steps(const Failure& failure, const Records& records);

// Returns a step for each candidacy that led to `leadership`, and one for the victory.
std::vector<Step> render_election_steps(const Leadership& leadership, const Records& records);

// Appends the incidents about the start of a cluster and the changes of its membership.
void add_membership_incidents(std::vector<Incident>& incidents,
                              const Records& records,
                              const RaftHistory& history);

// Returns the incident about an observation whose body is InvariantViolated.
Incident render_violation(const Observation& observation);

// Adds each truncation of a log and each installed snapshot to the incident from which its member
// was recovering, if there is one. Those that remain, lost events and violated invariants become
// incidents of their own.
void add_minor_events(std::vector<Incident>& incidents, const Records& records);

}  // namespace graftd::viz::timeline
