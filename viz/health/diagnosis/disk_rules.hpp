#pragma once

#include "viz/health/diagnosis/evaluation.hpp"

// The rules about the space and the speed of a member's disk.
// Each adds its findings to the evaluation; rules.cpp has their order.

namespace graftd::viz::diagnosis {

void check_disk_space(Evaluation& evaluation, const MemberReport& report);
void check_disk_latency(Evaluation& evaluation, const MemberReport& report);

}  // namespace graftd::viz::diagnosis
