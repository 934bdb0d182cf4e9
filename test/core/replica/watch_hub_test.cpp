#include "core/replica/watch_hub.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct WatchHubFixture {
  void put(const std::string& key) {
    store.apply(index = index.next(), encode_command(Put{{{key, "v"}}}));
  }

  static const KeyEvents& batch(const Outcome& outcome) { return std::get<Watched>(outcome).told; }

  StateMachine store;
  Index index;
  WatchHub hub{store};
  const Instant now = start.mono;
  WatchRequest request{.keys = only("a"), .from = {2}};
};

}  // namespace

TEST_CASE_FIXTURE(WatchHubFixture, "a watch that starts in the past receives the history at once") {
  put("a");
  const Outcome outcome = hub.watch(1, request, now, false).value();
  CHECK(batch(outcome).events.size() == 1);
  CHECK(batch(outcome).next == Revision{3});
  CHECK(hub.size() == 0);
}

TEST_CASE_FIXTURE(WatchHubFixture, "a parked watch is woken only by its own keys") {
  REQUIRE_FALSE(hub.watch(1, request, now, false));
  put("b");
  CHECK(hub.notify(now, false).empty());
  put("a");
  const std::vector<WatchHub::Response> responses = hub.notify(now, false);
  REQUIRE(responses.size() == 1);
  CHECK(responses[0].ticket == 1);
  CHECK(batch(responses[0].outcome).events.at(0).at == Revision{3});
  CHECK(hub.size() == 0);
}

TEST_CASE_FIXTURE(
    WatchHubFixture,
    "an expired watch continues after unrelated writes, and pins that revision briefly") {
  REQUIRE_FALSE(hub.watch(1, request, now, false));
  put("b");
  hub.notify(now, false);
  CHECK(batch(hub.expire(1, now)).next == Revision{3});
  CHECK(hub.oldest_pinned(now + 1s) == Revision{3});
  CHECK(hub.oldest_pinned(now + 2s) == Revision{json_safe_limit});
}

TEST_CASE_FIXTURE(WatchHubFixture,
                  "only a continued watch may read compacted history that is still in memory") {
  put("a");
  put("a");
  store.history().compact({3});
  CHECK(error_code(hub.watch(1, request, now, false).value()) == ErrorCode::compacted);
  request.continues = true;
  CHECK(batch(hub.watch(2, request, now, false).value()).events.size() == 2);
}

TEST_CASE_FIXTURE(WatchHubFixture, "losing the leader fails only the watches that require one") {
  WatchRequest strict = request;
  strict.require_leader = true;
  REQUIRE_FALSE(hub.watch(1, request, now, false));
  REQUIRE_FALSE(hub.watch(2, strict, now, false));
  const std::vector<WatchHub::Response> responses = hub.on_leader_lost();
  REQUIRE(responses.size() == 1);
  CHECK(responses[0].ticket == 2);
  CHECK(hub.size() == 1);
  CHECK(error_code(hub.watch(3, strict, now, true).value()) == ErrorCode::no_quorum);
}

}  // namespace graftd
