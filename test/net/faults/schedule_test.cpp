#include "net/faults/schedule.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <vector>

namespace graftd::faults {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t seeds = 200;
constexpr Instant start{};

// Returns the numbers, from 1, of the chances at which the schedule fires.
std::vector<int> hits_among(Schedule& schedule, int chances) {
  std::vector<int> hits;
  for (int number = 1; number <= chances; ++number) {
    if (schedule.take_chance()) {
      hits.push_back(number);
    }
  }
  return hits;
}

// Renews `leases` in turn until one is held.
void renew_until_held(Schedule& schedule, const std::vector<RenewedLease>& leases) {
  for (std::size_t turn = 0; !schedule.lease_hold(); ++turn) {
    schedule.holds_keep_alive(leases.at(turn % leases.size()), start);
  }
}

LeaseId held_lease(const Schedule& schedule) {
  return schedule.lease_hold().value_or(LeaseHold{}).lease.id;
}

}  // namespace

TEST_CASE("a fault fires at one of the first four chances, and each of them occurs") {
  std::set<int> firsts;
  for (std::uint64_t seed = 0; seed < seeds; ++seed) {
    Schedule schedule(seed);
    firsts.insert(hits_among(schedule, 100).at(0));
  }
  CHECK(firsts == std::set{1, 2, 3, 4});
}

TEST_CASE("a fault never fires twice in a row, and its gaps grow") {
  for (std::uint64_t seed = 0; seed < seeds; ++seed) {
    Schedule schedule(seed);
    const std::vector<int> hits = hits_among(schedule, 10'000);
    for (std::size_t k = 1; k < hits.size(); ++k) {
      const int skipped = hits[k] - hits[k - 1] - 1;
      REQUIRE(skipped >= 1);
      REQUIRE(skipped <= static_cast<int>(4 + k));
    }
    CHECK(hits.size() < 250);
    CHECK(schedule.hits() == hits.size());
    CHECK(schedule.chances() == 10'000);
  }
}

TEST_CASE("a seed repeats the hits, whatever else is drawn") {
  Schedule plain(7);
  Schedule drawing(7);
  Schedule other(8);
  drawing.draw_compaction();
  drawing.draw_late_writes();
  const std::vector<int> hits = hits_among(plain, 100);
  CHECK(hits_among(drawing, 100) == hits);
  CHECK(hits_among(other, 100) != hits);
}

TEST_CASE("a late write waits for one to four writes, and half of the watches are compacted") {
  Schedule schedule(1);
  std::set<std::uint64_t> writes;
  int compactions = 0;
  for (int draw = 0; draw < 1000; ++draw) {
    writes.insert(schedule.draw_late_writes());
    compactions += schedule.draw_compaction() ? 1 : 0;
  }
  CHECK(writes == std::set<std::uint64_t>{1, 2, 3, 4});
  CHECK(compactions > 450);
  CHECK(compactions < 550);
}

TEST_CASE("one lease is held at a time, and the next keep-alive after it passes") {
  const RenewedLease first{{1}, 2s, {10}};
  const RenewedLease younger{{2}, 2s, {11}};
  const RenewedLease longer{{3}, 60s, {9}};
  for (std::uint64_t seed = 0; seed < seeds; ++seed) {
    Schedule schedule(seed);
    renew_until_held(schedule, {first});
    for (int round = 0; round < 20; ++round) {
      REQUIRE(schedule.holds_keep_alive(first, start + 1s));
      REQUIRE_FALSE(schedule.holds_keep_alive(younger, start));
      REQUIRE_FALSE(schedule.holds_keep_alive(longer, start));
    }
    CHECK(schedule.lease_hold().value_or(LeaseHold{}).gives_up_at == start + 6s);
    schedule.end_lease_hold();
    CHECK_FALSE(schedule.holds_keep_alive(younger, start));
  }
}

TEST_CASE("nodes that see the same leases end up holding the same one") {
  const std::vector<RenewedLease> leases = {{{5}, 2s, {12}}, {{6}, 2s, {10}}, {{7}, 2s, {11}}};
  for (std::uint64_t seed = 0; seed < seeds; ++seed) {
    Schedule schedule(seed);
    renew_until_held(schedule, leases);
    for (const RenewedLease& lease : leases) {
      schedule.holds_keep_alive(lease, start);
    }
    CHECK(held_lease(schedule) == LeaseId{6});
  }
}

}  // namespace graftd::faults
