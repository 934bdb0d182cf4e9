#pragma once

#include "viz/health/diagnosis/evaluation.hpp"

// The rule about the expiry of a member's certificate and of its CA.
// It adds its finding to the evaluation; rules.cpp has the order of all rules.

namespace graftd::viz::diagnosis {

// A member whose certificate has expired may be unable to deliver further reports, so `report` need
// not be current.
void check_certificate(Evaluation& evaluation, const MemberReport& report);

}  // namespace graftd::viz::diagnosis
