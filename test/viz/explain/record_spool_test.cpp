#include "viz/explain/record_spool.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

using namespace graftd::viz::foreign;

namespace {

Fact fact_at(std::int64_t told_us, Key speaker) {
  Fact fact;
  fact.told_us = told_us;
  fact.speaker = speaker;
  fact.text = std::string(static_cast<std::size_t>(told_us % 50), 'x');
  return fact;
}

std::vector<std::int64_t> merged(FactStore& store, std::int64_t shift_of_second_us) {
  std::vector<std::int64_t> times;
  store.each([&](Key speaker) { return speaker == 2 ? shift_of_second_us : 0; },
             [&](const Fact& fact) {
               const std::int64_t own_us =
                   fact.told_us - (fact.speaker == 2 ? shift_of_second_us : 0);
               CHECK(fact.text.size() == static_cast<std::size_t>(own_us % 50));
               times.push_back(fact.told_us);
             });
  return times;
}

}  // namespace

TEST_CASE("runs are merged by time, also when most of them had to go to a file") {
  constexpr std::int64_t count = 20'000;
  constexpr std::size_t memory_max = 256 << 10;
  FactStore store(memory_max);
  const std::uint32_t one = store.begin_run();
  const std::uint32_t other = store.begin_run();
  for (std::int64_t i = 0; i < count; ++i) {
    store.put(one, fact_at(2 * i, 1));
    store.put(other, fact_at(2 * i + 1, 2));
  }
  CHECK(store.memory_bytes() < memory_max + 4 * FactStore::block_bytes);
  const std::vector<std::int64_t> times = merged(store, 0);
  REQUIRE(times.size() == 2 * count);
  for (std::size_t i = 0; i < times.size(); ++i) {
    REQUIRE(times[i] == static_cast<std::int64_t>(i));
  }
  // A clock that is behind: the second one's come later than they say.
  const std::vector<std::int64_t> moved = merged(store, 1001);
  CHECK(std::is_sorted(moved.begin(), moved.end()));
  CHECK(moved.back() == 2 * count + 1000);
}

TEST_CASE("more runs than there may be share the last one") {
  FactStore store;
  std::uint32_t last = 0;
  for (std::size_t i = 0; i < FactStore::runs_max + 10; ++i) {
    last = store.begin_run();
    store.put(last, fact_at(static_cast<std::int64_t>(i), 1));
  }
  CHECK(last == FactStore::runs_max - 1);
  CHECK(merged(store, 0).size() == FactStore::runs_max + 10);
}
