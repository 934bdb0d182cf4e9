#include "core/replica/auto_compactor.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests automatic compaction of the MVCC history.

namespace graftd::replica {

namespace {

// A leader that has written one key ten times.
struct AutoCompactorFixture : MemberFixture {
  AutoCompactorFixture() {
    elect();
    for (int i = 0; i < 10; ++i) {
      execute(kv::Put{{{"k", "v"}}});
    }
  }

  // Runs the compactor once and applies its proposal, if any. History from `keep_from` on is
  // pinned.
  void run(Revision keep_from = {json_safe_limit}) {
    compactor.advance(ctx, keep_from);
    commit();
  }

  const kv::History& history = state.store().history();
  AutoCompactor compactor{options, raft, state};
};

}  // namespace

TEST_CASE_FIXTURE(AutoCompactorFixture,
                  "history above the size limit is compacted only when it is old enough") {
  options.history_bytes_max = history.bytes() / 2;
  run();
  CHECK(history.compacted() == Revision{});
  wait(options.history_retention);
  run();
  CHECK(history.compacted() > Revision{});
}

TEST_CASE_FIXTURE(
    AutoCompactorFixture,
    "history above the hard limit is compacted at once, and freed when it is not pinned") {
  options.history_bytes_max = 1;
  CHECK(compactor.exceeds_hard_limit());
  run();
  CHECK(history.compacted() > Revision{2});
  run({2});
  CHECK(history.size() == 10);
  run();
  CHECK(history.size() < 10);
}

}  // namespace graftd::replica
