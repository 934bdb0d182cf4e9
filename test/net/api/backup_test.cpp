#include "net/api/backup.hpp"

#include <doctest/doctest.h>

namespace graftd::test {
namespace {

StatusReport store_with(std::uint64_t compacted, std::uint64_t history_percent) {
  StatusReport status;
  status.counting = Counting{.revision = {500}, .compacted = {compacted}};
  status.history_percent = history_percent;
  return status;
}

}  // namespace

TEST_CASE("a backup hurries, and for good, before the history that it reads is forgotten") {
  BackupPace pace(store_with(100, 10));
  CHECK(pace.allows_rest(store_with(200, 34)));
  SUBCASE("it grows") { CHECK_FALSE(pace.allows_rest(store_with(100, 35))); }
  SUBCASE("it is compacted") { CHECK_FALSE(pace.allows_rest(store_with(201, 10))); }
  CHECK_FALSE(pace.allows_rest(store_with(100, 10)));
}

TEST_CASE("the rests of a backup have an end") {
  const StatusReport quiet = store_with(100, 10);
  BackupPace pace(quiet);
  Duration rested{};
  while (rested <= BackupPace::rests_max && pace.allows_rest(quiet)) {
    rested += BackupPace::rest;
  }
  CHECK(rested == BackupPace::rests_max);
}

}  // namespace graftd::test
