#pragma once

#include "viz/health/diagnosis/evaluation.hpp"

// The rules about how a member's process runs: its CPU time, pauses, clock, restarts and warnings.
// Each adds its findings to the evaluation; rules.cpp has their order.

namespace graftd::viz::diagnosis {

void check_starvation(Evaluation& evaluation, const MemberReport& report);
void check_pause(Evaluation& evaluation, const MemberReport& report);
void check_clock(Evaluation& evaluation, const MemberReport& report);
void check_restarts(Evaluation& evaluation, const MemberReport& report);
void check_warnings(Evaluation& evaluation);

}  // namespace graftd::viz::diagnosis
