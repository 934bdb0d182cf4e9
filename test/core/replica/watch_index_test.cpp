#include "core/replica/watch_index.hpp"

#include <doctest/doctest.h>

namespace graftd {

TEST_CASE("a key matches the watches on itself, on its prefixes and on ranges that contain it") {
  WatchIndex index;
  const auto matches = [&](std::string_view key) {
    std::set<Ticket> found;
    index.find(key, found);
    return found;
  };
  index.add(1, only("app/a"));
  index.add(2, beginning_with("app/"));
  index.add(3, beginning_with(""));
  index.add(4, {"app/b", "b"});
  index.add(5, beginning_with("app/"));
  CHECK(matches("app/a") == std::set<Ticket>{1, 2, 3, 5});
  CHECK(matches("app/c") == std::set<Ticket>{2, 3, 4, 5});
  CHECK(matches("a") == std::set<Ticket>{3});
  index.remove(2, beginning_with("app/"));
  index.remove(3, beginning_with(""));
  CHECK(matches("app/a") == std::set<Ticket>{1, 5});
  index.remove(5, beginning_with("app/"));
  index.remove(1, only("app/a"));
  index.remove(4, {"app/b", "b"});
  CHECK(matches("app/a").empty());
  CHECK(matches("app/c").empty());
}

}  // namespace graftd
