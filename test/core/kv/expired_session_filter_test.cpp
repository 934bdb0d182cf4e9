#include "core/kv/expired_session_filter.hpp"

#include "core/entry.hpp"

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <set>
#include <string>

// Tests the Bloom filter that remembers the names of expired sessions.

namespace graftd::kv {

namespace {

constexpr std::int64_t one_second_us = 1'000'000;

}  // namespace

TEST_CASE("a generation is dropped only when the next one is full and older than the TTL") {
  ExpiredSessionFilter filter;
  const Digest name = digest_of("first");
  filter.add(name, 0, one_second_us);
  for (std::uint64_t i = 1; i < 2 * ExpiredSessionFilter::generation_capacity; ++i) {
    filter.add(digest_of("name", {i}), 0, one_second_us);
  }
  CHECK(filter.may_contain(name));
  filter.add(digest_of("later"), one_second_us + 1, one_second_us);
  CHECK(filter.may_contain(name));
  CHECK(filter.may_contain(digest_of("later")));
  for (std::uint64_t i = 1; i < ExpiredSessionFilter::generation_capacity; ++i) {
    filter.add(digest_of("newer", {i}), one_second_us + 1, one_second_us);
  }
  filter.drain_changes();
  filter.add(digest_of("last"), 3 * one_second_us, one_second_us);
  CHECK(!filter.may_contain(digest_of("surely not")));
  CHECK(filter.may_contain(digest_of("later")));
  // The changes are all pages of the dropped generation plus the first page of the new one.
  std::uint64_t dropped = 0;
  const std::set<ExpiredSessionFilter::PageKey> changed = filter.drain_changes();
  for (const ExpiredSessionFilter::PageKey& page : changed) {
    dropped += filter.encode_page(page).has_value() ? 0U : 1U;
  }
  CHECK(dropped == changed.size() - 1);
  CHECK(dropped + 1 == filter.pages().size());
}

TEST_CASE("K4: saving only the changed pages reproduces the filter across generations") {
  ExpiredSessionFilter filter;
  ExpiredSessionFilter saved;
  std::map<ExpiredSessionFilter::PageKey, std::string> pages;
  const auto save_all = [&] {
    for (const ExpiredSessionFilter::PageKey& page : filter.drain_changes()) {
      if (const std::optional<std::string> bytes = filter.encode_page(page)) {
        pages[page] = *bytes;
      } else {
        pages.erase(page);
      }
    }
    saved = {};
    for (const auto& [page, bytes] : pages) {
      REQUIRE(saved.load(page, bytes));
    }
    saved.load(filter.counters());
  };
  for (std::uint64_t i = 0; i < 3 * ExpiredSessionFilter::generation_capacity + 10; ++i) {
    filter.add(digest_of("name", {i}), static_cast<std::int64_t>(i) * one_second_us, one_second_us);
    if (i % (ExpiredSessionFilter::generation_capacity / 2) == 5) {
      save_all();
      REQUIRE(saved == filter);
      REQUIRE(saved.digest() == filter.digest());
    }
  }
  CHECK(filter.counters().generation == 3);
}

}  // namespace graftd::kv
