#include "core/replica/reads/read_views.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how long reads take turns, and how long they pin their revisions.

namespace graftd::replica {

namespace {

struct ReadViewsFixture : MemberFixture {
  ReadViewsFixture() {
    elect();
    kv::Put put;
    for (int key = 0; key < 1500; ++key) {
      put.pairs.push_back({"k" + std::to_string(10'000 + key), "v"});
    }
    execute(put);
  }

  // Deletes a key, compacts the history and frees what is not pinned.
  void delete_and_compact() {
    execute(kv::Delete{"k11499"});
    execute(kv::CompactHistory{});
    free_history();
  }

  void free_history(bool has_room = true) {
    kv::History& history = state.store().history();
    history.discard_compacted(responder.pins().oldest_pinned(history, has_room, ctx.now.mono));
  }

  const kv::RangeResult& page() const { return std::get<kv::RangeResponse>(response()).result; }

  ReadViews views{options, state, pending, responder};
};

}  // namespace

TEST_CASE_FIXTURE(ReadViewsFixture, "a short read overtakes a long one, which sees its revision") {
  options.read_slice_work = 100;
  views.start(ctx, add(kv::RangeRequest{.range = kv::prefix_range("k")}));
  CHECK(out.responses.empty());
  views.start(ctx, add(kv::RangeRequest{.range = kv::single_key_range("k10000")}));
  CHECK(page().kvs.size() == 1);
  delete_and_compact();
  while (views.next_deadline()) {
    views.run_next_slice(ctx);
  }
  CHECK(page().kvs.size() == 1500);
  free_history();
  CHECK(state.store().history().retained() == state.store().revisions().compacted);
}

TEST_CASE_FIXTURE(ReadViewsFixture, "a read that has timed out gets no further slices") {
  options.read_slice_work = 100;
  const PendingId pending_id = add(kv::RangeRequest{.range = kv::prefix_range("k")});
  views.start(ctx, pending_id);
  responder.respond_timed_out(ctx, pending_id, true);
  CHECK(error_code(response()) == kv::ErrorCode::busy);
  views.run_next_slice(ctx);
  CHECK_FALSE(views.next_deadline());
  CHECK(out.responses.size() == 1);
}

TEST_CASE_FIXTURE(ReadViewsFixture, "further pages can be read until their pin ends") {
  views.start(ctx,
              add(kv::RangeRequest{.range = kv::prefix_range("k"), .paging = kv::Paging::pinned}));
  REQUIRE(page().rest_at);
  const kv::RangeRequest next{.range = kv::single_key_range("k11499"),
                              .paging = kv::Paging::pinned,
                              .continue_at = page().rest_at};
  delete_and_compact();
  views.start(ctx, add(next));
  CHECK(page().kvs.size() == 1);
  SUBCASE("because the client has gone") {
    out.responses.clear();
    free_history();
  }
  SUBCASE("because the client is too slow") {
    wait(RevisionPins::grace_period);
    free_history();
  }
  SUBCASE("because the memory is needed") { free_history(false); }
  views.start(ctx, add(next));
  CHECK(error_code(response()) == kv::ErrorCode::unavailable);
}

TEST_CASE_FIXTURE(ReadViewsFixture, "a page within a revision fails once its values are freed") {
  execute(kv::Delete{"k11499"});
  const kv::RangeRequest before_delete{
      .range = kv::single_key_range("k11499"),
      .paging = kv::Paging::pinned,
      .continue_at = kv::ReadPoint{state.store().revisions().current, 0}};
  views.start(ctx, add(before_delete));
  CHECK(page().kvs.at(0).versioned.value == "v");
  execute(kv::CompactHistory{});
  free_history();
  views.start(ctx, add(before_delete));
  CHECK(error_code(response()) == kv::ErrorCode::unavailable);
}

}  // namespace graftd::replica
