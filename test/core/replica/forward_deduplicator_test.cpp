#include "core/replica/forward_deduplicator.hpp"

#include <doctest/doctest.h>

namespace graftd::replica {

TEST_CASE("a forwarded request is taken once") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 7}));
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 5}));
  CHECK(deduplicator.accept({"n2"}, {5}, {{1}, 7}));
}

TEST_CASE("a restarted peer numbers anew, and its former life is over") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 7}));
  CHECK(deduplicator.accept({"n1"}, {5}, {{2}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 8}));
}

TEST_CASE("what is too old to be remembered counts as taken") {
  ForwardDeduplicator deduplicator;
  for (std::uint64_t number = 2; number < ForwardDeduplicator::window_size + 10; ++number) {
    CHECK(deduplicator.accept({"n1"}, {5}, {{1}, number}));
  }
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 1}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 3}));
}

TEST_CASE("M16: a server with another directory numbers anew") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{3}, 7}));
  CHECK(deduplicator.accept({"n1"}, {6}, {{1}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {6}, {{1}, 7}));
}

TEST_CASE("K1: a late copy from the directory before is known, too") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{3}, 7}));
  CHECK(deduplicator.accept({"n1"}, {6}, {{1}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{3}, 7}));
  CHECK(deduplicator.accept({"n1"}, {6}, {{1}, 8}));
}

TEST_CASE("of too many senders the one that was silent the longest is forgotten") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {1}, {{1}, 1}));
  CHECK(deduplicator.accept({"n1"}, {2}, {{1}, 1}));
  CHECK(deduplicator.accept({"n1"}, {1}, {{1}, 2}));
  for (std::uint64_t storage_id = 3; storage_id <= ForwardDeduplicator::senders_max + 1;
       ++storage_id) {
    CHECK(deduplicator.accept({"n1"}, {storage_id}, {{1}, 1}));
  }
  CHECK(!deduplicator.accept({"n1"}, {1}, {{1}, 2}));
  CHECK(deduplicator.accept({"n1"}, {2}, {{1}, 1}));
}

}  // namespace graftd::replica
