#include "net/api/backup.hpp"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace graftd::test {
namespace {

StatusReport store_with(std::uint64_t compacted, std::uint64_t history_percent) {
  StatusReport status;
  status.revisions = Revisions{.revision = {500}, .compacted = {compacted}};
  status.history_percent = history_percent;
  return status;
}

// A replica with keys without end, which answers at once and counts the waits that it is asked for.
struct EndlessStore {
  void ask(const Request& request,
           Duration patience,
           const std::function<void(const Answer&)>& done) {
    Answer answer{.outcome = Watched{}};
    if (std::holds_alternative<StatusRequest>(request)) {
      answer.outcome = store_with(100, history_percent);
    } else if (std::holds_alternative<LeasesRequest>(request)) {
      answer.outcome = LeasesReport{.revision = revision};
    } else if (std::holds_alternative<ListRequest>(request)) {
      const Cell cell{"key" + std::to_string(++keys), {}};
      answer.outcome = Listed{.listing = {.cells = {cell}, .more = true}};
    } else if (patience == BackupPace::rest) {
      ++rests;
    }
    answer.revisions.revision = revision;
    done(answer);
  }

  Revision revision{500};
  std::uint64_t history_percent = 10;
  int keys = 0;
  int rests = 0;
};

}  // namespace

TEST_CASE("a backup hurries, and for good, before the history that it reads is forgotten") {
  BackupPace pace(store_with(100, 10));
  CHECK(pace.allows_rest(store_with(200, 34)));
  SUBCASE("it grows") { CHECK_FALSE(pace.allows_rest(store_with(100, 35))); }
  SUBCASE("it is compacted") { CHECK_FALSE(pace.allows_rest(store_with(201, 10))); }
  CHECK_FALSE(pace.allows_rest(store_with(100, 10)));
}

TEST_CASE("a backup rests between its pieces only while others write") {
  EndlessStore store;
  const auto pieces =
      std::make_shared<BackupPieces>(std::bind_front(&EndlessStore::ask, &store), 0);
  pieces->begin([](const auto& begun) { REQUIRE(std::holds_alternative<std::string>(begun)); });
  const auto rests_in_three_pieces = [&](bool others_write) {
    int taken = 0;
    for (int piece = 0; piece < 3; ++piece) {
      store.revision = others_write ? store.revision.next() : store.revision;
      pieces->next([&](const std::optional<HttpPiece>& it) { taken += it ? 1 : 0; });
    }
    CHECK(taken == 3);
    return std::exchange(store.rests, 0);
  };
  CHECK(rests_in_three_pieces(false) == 0);
  CHECK(rests_in_three_pieces(true) == 2);  // it learns of them by the first
  CHECK(rests_in_three_pieces(false) == 1);
  store.history_percent = 50;
  CHECK(rests_in_three_pieces(true) == 0);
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
