#include "core/replica/writes/forward_deduplicator.hpp"

#include <doctest/doctest.h>

// Tests the detection of duplicate forwarded requests.

namespace graftd::replica {

TEST_CASE("a forwarded request is accepted only once") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 7}));
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 5}));
  CHECK(deduplicator.accept({"n2"}, {5}, {{1}, 7}));
}

TEST_CASE("a restarted peer may reuse numbers, and its earlier requests stay duplicates") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 7}));
  CHECK(deduplicator.accept({"n1"}, {5}, {{2}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 7}));
}

TEST_CASE("an inflated incarnation or number does not block later requests") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{1'000'000}, 1}));
  CHECK(deduplicator.accept({"n1"}, {5}, {{1}, 1'000'000}));
  for (std::uint64_t number = 1; number < ForwardDeduplicator::window_size + 10; ++number) {
    REQUIRE(deduplicator.accept({"n1"}, {5}, {{1}, number}));
  }
}

TEST_CASE("a request older than the window is treated as a duplicate") {
  ForwardDeduplicator deduplicator;
  for (std::uint64_t number = 2; number < ForwardDeduplicator::window_size + 10; ++number) {
    CHECK(deduplicator.accept({"n1"}, {5}, {{1}, number}));
  }
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 1}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{1}, 3}));
}

TEST_CASE("M16: a peer with a new storage ID may reuse numbers") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{3}, 7}));
  CHECK(deduplicator.accept({"n1"}, {6}, {{1}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {6}, {{1}, 7}));
}

TEST_CASE("K1: a late duplicate from a peer's previous storage ID is detected") {
  ForwardDeduplicator deduplicator;
  CHECK(deduplicator.accept({"n1"}, {5}, {{3}, 7}));
  CHECK(deduplicator.accept({"n1"}, {6}, {{1}, 7}));
  CHECK(!deduplicator.accept({"n1"}, {5}, {{3}, 7}));
  CHECK(deduplicator.accept({"n1"}, {6}, {{1}, 8}));
}

TEST_CASE("at the limit of senders the least recently active one is evicted") {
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
