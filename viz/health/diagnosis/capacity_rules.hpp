#pragma once

#include "viz/health/diagnosis/evaluation.hpp"

// The rules about the limits that can run out: the cluster's quota, and those of each member.
// Each adds its findings to the evaluation; rules.cpp has their order.

namespace graftd::viz::diagnosis {

void check_quota(Evaluation& evaluation, const MemberReport& report);
void check_limits(Evaluation& evaluation);

}  // namespace graftd::viz::diagnosis
