#pragma once

#include "viz/health/diagnosis/finding.hpp"
#include "viz/health/timeline/failure.hpp"

namespace graftd::viz::timeline {

struct Cause {
  diagnosis::CauseCode code = diagnosis::CauseCode::unknown;
  Text explanation{};  // Empty if only the symptom is known.
};

// Returns the injected faults behind `failure`, what a member observed about it, or both.
Cause find_cause(const Failure& failure, const Records& records);

// Returns what the members observed about `failure`, without regard to its injected faults.
Cause find_observed_cause(const Failure& failure, const Records& records);

// Returns true if the members can only measure a fault with this cause, and so cannot tell it from
// a real problem or from another such fault.
bool is_measurable(diagnosis::CauseCode cause);

// Returns the announcement of the exit with which `absence` began, or null if there is none.
const Observation* find_exit(const Absence& absence, const Records& records);

// Returns why the old leader of `failover` stepped down, or `other` if it did not.
RoleChanged::Reason step_down_reason(const Failover& failover);

}  // namespace graftd::viz::timeline
