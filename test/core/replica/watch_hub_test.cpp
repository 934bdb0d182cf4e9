#include "core/replica/watches/watch_hub.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how watches are served from the history, parked and woken.

namespace graftd::replica {

namespace {

struct WatchHubFixture {
  void put(const std::string& key) {
    store.apply(index = index.next(), kv::encode_command(kv::Put{{{key, "v"}}}));
  }

  static const kv::WatchBatch& batch(const kv::Response& response) {
    return std::get<kv::WatchResponse>(response).batch;
  }

  kv::StateMachine store;
  Index index;
  WatchHub hub{store};
  const Instant now = start_time.mono;
  kv::WatchRequest request{.range = kv::single_key_range("a"), .start_revision = {2}};
};

}  // namespace

TEST_CASE_FIXTURE(WatchHubFixture, "a watch that starts in the past receives the history at once") {
  put("a");
  const kv::Response response = hub.watch(1, request, now, false).value();
  CHECK(batch(response).events.size() == 1);
  CHECK(batch(response).next_revision == Revision{3});
  CHECK(hub.size() == 0);
}

TEST_CASE_FIXTURE(WatchHubFixture, "a parked watch is woken only by its own keys") {
  REQUIRE_FALSE(hub.watch(1, request, now, false));
  put("b");
  CHECK(hub.notify(now, false).empty());
  put("a");
  const std::vector<WatchHub::Result> responses = hub.notify(now, false);
  REQUIRE(responses.size() == 1);
  CHECK(responses[0].pending_id == 1);
  CHECK(batch(responses[0].response).events.at(0).revision == Revision{3});
  CHECK(hub.size() == 0);
}

TEST_CASE_FIXTURE(
    WatchHubFixture,
    "an expired watch continues after unrelated writes, and pins that revision briefly") {
  REQUIRE_FALSE(hub.watch(1, request, now, false));
  put("b");
  hub.notify(now, false);
  CHECK(batch(hub.expire(1, now)).next_revision == Revision{3});
  CHECK(hub.oldest_pinned(now + 1s) == Revision{3});
  CHECK(hub.oldest_pinned(now + 2s) == Revision{json_safe_limit});
}

TEST_CASE_FIXTURE(WatchHubFixture,
                  "only a continued watch may read compacted history that is still in memory") {
  put("a");
  put("a");
  store.history().compact({3});
  CHECK(error_code(hub.watch(1, request, now, false).value()) == kv::ErrorCode::compacted);
  request.is_continuation = true;
  CHECK(batch(hub.watch(2, request, now, false).value()).events.size() == 2);
}

TEST_CASE_FIXTURE(WatchHubFixture,
                  "the history that a feed has yet to read is kept until it ends") {
  request.feed_id = 7;
  put("a");
  REQUIRE(hub.watch(1, request, now, false));
  CHECK(hub.oldest_needed_by_feeds(true) == Revision{3});
  request.start_revision = {};
  REQUIRE(hub.watch(2, request, now, false));
  CHECK(hub.oldest_needed_by_feeds(true) == Revision{json_safe_limit});
}

TEST_CASE_FIXTURE(WatchHubFixture, "losing the leader fails only the watches that require one") {
  kv::WatchRequest strict = request;
  strict.require_leader = true;
  REQUIRE_FALSE(hub.watch(1, request, now, false));
  REQUIRE_FALSE(hub.watch(2, strict, now, false));
  const std::vector<WatchHub::Result> responses = hub.on_leader_lost();
  REQUIRE(responses.size() == 1);
  CHECK(responses[0].pending_id == 2);
  CHECK(hub.size() == 1);
  CHECK(error_code(hub.watch(3, strict, now, true).value()) == kv::ErrorCode::no_quorum);
}

}  // namespace graftd::replica
