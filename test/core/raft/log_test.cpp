#include "core/raft/log.hpp"

#include <doctest/doctest.h>

// Tests the in-memory Raft log.

namespace graftd::raft {

namespace {

// Returns a log that starts at index 1 and has one entry for each element of `terms`.
Log make_log(const std::vector<std::uint64_t>& terms) {
  Log log({}, {});
  for (const std::uint64_t term : terms) {
    const Position last = log.last_position();
    const std::string payload = "entry " + std::to_string(last.index.value + 1);
    log.append({.index = last.index.next(),
                .term = {term},
                .log_hash = next_log_hash(last.log_hash, {term}, payload),
                .payload = payload});
  }
  return log;
}

}  // namespace

TEST_CASE("an empty log ends at its base") {
  const Log log({}, {});
  CHECK(log.last_index() == Index{0});
  CHECK(log.last_term() == Term{0});
  CHECK(log.position_at({0}) == Position{});
  CHECK(!log.position_at({1}).has_value());
}

TEST_CASE("the log hash covers an entry and all entries before it") {
  const Log log = make_log({1, 1, 2});
  const Log same = make_log({1, 1, 2});
  const Log other = make_log({1, 2, 2});
  CHECK(log.last_position() == same.last_position());
  CHECK(log.at({1}).log_hash == other.at({1}).log_hash);
  CHECK(log.at({3}).log_hash != other.at({3}).log_hash);
}

TEST_CASE("C15: truncation removes an entry and all later ones, and updates the byte count") {
  Log log = make_log({1, 1, 2, 2});
  const std::uint64_t bytes = make_log({1, 1}).bytes();
  log.truncate({3});
  CHECK(log.last_index() == Index{2});
  CHECK(log.bytes() == bytes);
}

TEST_CASE("last_possible_match skips all entries with a higher term than the given one") {
  const Log log = make_log({1, 1, 4, 4, 5, 5, 6, 6, 6});
  CHECK(log.last_possible_match({9}, {6}).index == Index{9});
  CHECK(log.last_possible_match({9}, {5}).index == Index{6});
  CHECK(log.last_possible_match({9}, {3}).index == Index{2});
  CHECK(log.last_possible_match({9}, {0}).index == Index{0});
  CHECK(log.last_possible_match({5}, {6}).index == Index{5});
  CHECK(log.last_possible_match({100}, {6}).index == Index{9});
  CHECK(log.last_possible_match({0}, {6}).index == Index{0});
}

TEST_CASE("C13, C14, G4: a slice obeys both limits and is empty only at the end of the log") {
  const Log log = make_log({1, 1, 1, 1});
  const std::uint64_t entry_bytes = approximate_bytes(log.at({1}));
  CHECK(log.slice({1}, 10, 1000000).size() == 4);
  CHECK(log.slice({1}, 2, 1000000).size() == 2);
  CHECK(log.slice({1}, 10, 2 * entry_bytes).size() == 2);
  CHECK(log.slice({1}, 10, 2 * entry_bytes - 1).size() == 1);
  CHECK(log.slice({1}, 10, 0).size() == 1);
  CHECK(log.slice({3}, 10, 1000000).front().index == Index{3});
  CHECK(log.slice({5}, 10, 1000000).empty());
}

TEST_CASE("compaction removes the oldest entries in batches and advances the base") {
  Log log = make_log({1, 1, 2, 2, 3});
  const Position third = *log.position_at({3});
  log.compact({3}, 2);
  CHECK(log.base().index == Index{2});
  log.compact({3}, 2);
  CHECK(log.base() == third);
  CHECK(!log.contains({3}));
  CHECK(log.position_at({3}) == third);
  CHECK(!log.position_at({2}).has_value());
  CHECK(log.bytes() == approximate_bytes(log.at({4})) + approximate_bytes(log.at({5})));
  CHECK(log.last_possible_match({5}, {2}).index == Index{4});
  CHECK(log.last_possible_match({5}, {1}) == third);
}

TEST_CASE("the entries retained before a snapshot are limited by count and by bytes") {
  const Log log = make_log({1, 1, 1, 1, 1});
  const std::uint64_t entry_bytes = approximate_bytes(log.at({1}));
  CHECK(log.compaction_limit({4}, 0, 1000) == Index{4});
  CHECK(log.compaction_limit({4}, 3, 1000) == Index{1});
  CHECK(log.compaction_limit({4}, 9, 1000) == Index{0});
  CHECK(log.compaction_limit({4}, 9, 2 * entry_bytes) == Index{2});
  CHECK(log.compaction_limit({4}, 9, entry_bytes - 1) == Index{4});
}

TEST_CASE("a reset log is empty and continues from the new base") {
  Log log = make_log({1, 1, 1});
  const Position base{{9}, {4}, {77}};
  log.reset(base);
  CHECK(log.last_position() == base);
  CHECK(log.bytes() == 0);
  CHECK(log.term_at({9}) == Term{4});
  CHECK(!log.term_at({3}).has_value());
}

}  // namespace graftd::raft
