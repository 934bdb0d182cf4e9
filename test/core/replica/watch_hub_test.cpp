#include "core/replica/watch_hub.hpp"

#include "core/kv/transaction.hpp"

#include <doctest/doctest.h>

using namespace graftd;

namespace {

std::set<Ticket> concerned(const Watches& watches, std::string_view key) {
  std::set<Ticket> found;
  watches.find(key, found);
  return found;
}

}  // namespace

TEST_CASE("a key finds those who watch it, its beginnings, or a range that holds it") {
  Watches watches;
  watches.add(1, only("app/a"), {5});
  watches.add(2, beginning_with("app/"), {5});
  watches.add(3, beginning_with(""), {5});
  watches.add(4, {"app/b", "b"}, {5});
  watches.add(5, beginning_with("app/"), {6});
  CHECK(concerned(watches, "app/a") == std::set<Ticket>{1, 2, 3, 5});
  CHECK(concerned(watches, "app/c") == std::set<Ticket>{2, 3, 4, 5});
  CHECK(concerned(watches, "a") == std::set<Ticket>{3});
  CHECK(watches.next(5) == Revision{6});
  watches.remove(2);
  watches.remove(3);
  CHECK(concerned(watches, "app/a") == std::set<Ticket>{1, 5});
  watches.remove(5);
  watches.remove(1);
  watches.remove(4);
  CHECK(concerned(watches, "app/a").empty());
  CHECK(watches.empty());
}
