#include "cmd/sim/simulation.hpp"

#include <doctest/doctest.h>

namespace graftd::sim {

TEST_CASE("M21: nobody gets the name of a healthy member" * doctest::test_suite("slow")) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Plan plan = draw_plan(seed, std::chrono::seconds(60));
    plan.voters = 3;
    plan.grows = false;
    plan.network.loss = 0;
    plan.network.late = 0;
    plan.fault_weights = {};
    plan.fault_weights[static_cast<std::size_t>(FaultKind::namesake)] = 1;
    const RunResult result = run(plan, {});
    CHECK(result.broken == "");
    CHECK(result.counts.of(Mark::namesakes_refused) > 0);
    CHECK(result.counts.of(Mark::names_taken_over) == 0);
  }
}

}  // namespace graftd::sim
