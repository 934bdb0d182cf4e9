#include "cmd/cli/logging/log.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>

// Tests Deduplicator, which suppresses repeated log messages.

using namespace graftd::logging;
using namespace graftd;

TEST_CASE("each of two alternating messages is logged once in ten minutes") {
  Deduplicator filter;
  const Deduplicator::Clock::time_point start{};
  CHECK(filter.is_new("a", start));
  CHECK(filter.is_new("b", start));
  for (int minute = 1; minute < 10; ++minute) {
    CHECK_FALSE(filter.is_new("a", start + std::chrono::minutes(minute)));
    CHECK_FALSE(filter.is_new("b", start + std::chrono::minutes(minute)));
  }
  CHECK(filter.is_new("a", start + std::chrono::minutes(10)));
  CHECK_FALSE(filter.is_new("a", start + std::chrono::minutes(11)));
}

TEST_CASE("the deduplicator evicts the oldest message first") {
  Deduplicator filter;
  const Deduplicator::Clock::time_point start{};
  for (std::size_t i = 0; i <= Deduplicator::messages_max; ++i) {
    CHECK(filter.is_new(std::to_string(i), start + std::chrono::milliseconds(i)));
  }
  CHECK_FALSE(filter.is_new("1", start + std::chrono::seconds(1)));
  CHECK(filter.is_new("0", start + std::chrono::seconds(1)));
}
