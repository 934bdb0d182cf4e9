#include "core/replica/watch_index.hpp"

#include <doctest/doctest.h>

// Tests the index that finds the watches on a key.

namespace graftd::replica {

TEST_CASE("a key matches the watches on itself, on its prefixes and on ranges that contain it") {
  WatchIndex index;
  const auto matches = [&](std::string_view key) {
    std::set<PendingId> found;
    index.find(key, found);
    return found;
  };
  index.add(1, kv::single_key_range("app/a"));
  index.add(2, kv::prefix_range("app/"));
  index.add(3, kv::prefix_range(""));
  index.add(4, {"app/b", "b"});
  index.add(5, kv::prefix_range("app/"));
  CHECK(matches("app/a") == std::set<PendingId>{1, 2, 3, 5});
  CHECK(matches("app/c") == std::set<PendingId>{2, 3, 4, 5});
  CHECK(matches("a") == std::set<PendingId>{3});
  index.remove(2, kv::prefix_range("app/"));
  index.remove(3, kv::prefix_range(""));
  CHECK(matches("app/a") == std::set<PendingId>{1, 5});
  index.remove(5, kv::prefix_range("app/"));
  index.remove(1, kv::single_key_range("app/a"));
  index.remove(4, {"app/b", "b"});
  CHECK(matches("app/a").empty());
  CHECK(matches("app/c").empty());
}

}  // namespace graftd::replica
