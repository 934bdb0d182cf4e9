#include "cmd/node/open_store.hpp"

#include <doctest/doctest.h>

#include <chrono>

namespace graftd {

TEST_CASE("a clock that is centuries off uses no starts up") {
  using std::chrono::system_clock;
  const auto at = [](std::chrono::hours since_1970) {
    return start_at(system_clock::time_point(since_1970));
  };
  constexpr std::chrono::hours year(8766);
  CHECK(at(50 * year) < at(51 * year));
  const Incarnation latest = at(290 * year);
  CHECK(latest == at(291 * year));
  CHECK(latest.value + 1'000'000 < start_max.value);
  CHECK(at(-year) == Incarnation{0});
}

}  // namespace graftd
