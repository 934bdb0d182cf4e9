#include "core/kv/range_set.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace graftd::kv {

TEST_CASE("a RangeSet is the union of any three ranges") {
  std::vector<KeyRange> ranges;
  for (const char* from : {"a", "b", "c", "d"}) {
    ranges.push_back({from, std::nullopt});
    for (const char* to : {"b", "c", "d"}) {
      ranges.push_back({from, to});
    }
  }
  const std::size_t count = ranges.size();
  for (std::size_t choice = 0; choice < count * count * count; ++choice) {
    const std::vector<KeyRange> added = {
        ranges[choice % count], ranges[choice / count % count], ranges[choice / count / count]};
    RangeSet set;
    for (const KeyRange& range : added) {
      set.add(range);
    }
    const auto contains = [&](const char* key) {
      return std::ranges::any_of(added, [&](const KeyRange& range) { return range.contains(key); });
    };
    for (const char* key : {"", "a", "b", "c", "d"}) {
      REQUIRE(set.contains(key) == contains(key));
    }
    REQUIRE(set.covers({"a", "d"}) == (contains("a") && contains("b") && contains("c")));
    REQUIRE(set.covers({"c", std::nullopt}) == (contains("c") && contains("d")));
  }
}

}  // namespace graftd::kv
