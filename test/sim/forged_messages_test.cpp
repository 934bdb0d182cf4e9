#include "cmd/sim/simulation.hpp"

#include <doctest/doctest.h>

namespace graftd::sim {

// In the first of these runs a stranger asks for a vote in the name of a server, with a longer log
// than that has, just before it stands for election itself.
TEST_CASE("V22: whatever strangers say, nothing confirmed is lost") {
  for (const std::uint64_t seed : {117U, 1U, 2U, 3U}) {
    CAPTURE(seed);
    CHECK(run(random_forgery_plan(seed, std::chrono::seconds(60)), {}).violation == "");
  }
}

}  // namespace graftd::sim
