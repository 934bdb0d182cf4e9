#include "core/replica/leader_tracker.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests the tracking of leader changes and of the loss of the leader.

namespace graftd::replica {

TEST_CASE_FIXTURE(MemberFixture, "an election changes the view once") {
  LeaderTracker tracker(options, raft.state(), ctx.now.mono);
  elect();
  CHECK(tracker.current_view().is_leader);
  CHECK_FALSE(tracker.update_view(ctx.now.mono).value().is_leader);
  CHECK_FALSE(tracker.update_view(ctx.now.mono));
  CHECK(tracker.leader_changes() == 1);
  CHECK(tracker.leader_since() == ctx.now.mono);
}

TEST_CASE_FIXTURE(
    MemberFixture,
    "the leader counts as lost after three election timeouts, until there is one again") {
  LeaderTracker tracker(options, raft.state(), ctx.now.mono);
  const Instant due = ctx.now.mono + 3 * options.election_timeout;
  CHECK(tracker.next_deadline() == due);
  CHECK_FALSE(tracker.update_contact(due - 1us));
  CHECK(tracker.update_contact(due));
  CHECK_FALSE(tracker.update_contact(due));
  CHECK(tracker.is_lost());
  elect();
  tracker.update_contact(ctx.now.mono);
  CHECK(tracker.contact() == LeaderContact::present);
}

}  // namespace graftd::replica
