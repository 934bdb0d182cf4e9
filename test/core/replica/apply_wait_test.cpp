#include "core/replica/apply_wait.hpp"

#include <doctest/doctest.h>

#include <chrono>

namespace graftd::replica {

TEST_CASE("the apply wait measures the delay of entries, whatever the progress") {
  using std::chrono::seconds;
  for (const std::uint64_t behind : {1U, 8U}) {
    ApplyWait wait;
    Instant now{};
    for (std::uint64_t applied = 0; applied < 50; ++applied) {  // One entry per second.
      now += seconds(1);
      wait.update(now, Index{applied + behind}, Index{applied});
      CHECK(wait.at(now) == seconds(std::min(applied, behind)));
    }
    wait.update(now, Index{60}, Index{60});
    CHECK(wait.at(now + seconds(9)) == Duration::zero());
  }
}

}  // namespace graftd::replica
