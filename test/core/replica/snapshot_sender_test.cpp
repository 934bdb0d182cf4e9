#include "core/replica/snapshot_sender.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct SnapshotSenderFixture : MemberFixture {
  // The leader has compacted its log, and the learner n1 has an empty one.
  SnapshotSenderFixture() : MemberFixture(two_members(MemberRole::learner)) {
    options.trailing_logs = 0;
    options.snapshot_part_bytes_max = 1;
    elect();
    execute(Put{{{"a", "1"}, {"b", "2"}}});
    raft.snapshot_written(raft.log().last_position());
    raft.compact(turn, std::nullopt);
    receive(raft.term(), AppendReply{.accepted = false, .match = {1}});
    out.early.clear();
    sender.advance(turn);
  }

  InstallRequest last_chunk() const {
    return std::get<InstallRequest>(out.early.at(out.early.size() - 1).body);
  }

  void reply(const InstallReply& body) {
    sender.on_install_reply(turn, receive(raft.term(), body), body);
  }

  SnapshotSender sender{options, raft, state};
};

}  // namespace

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "a transfer sends a chunk per acknowledgment, and pins the log") {
  CHECK(sender.log_needed_after(turn.now.mono) == Index{3});
  for (std::uint64_t part = 1; part < 10 && !last_chunk().done; ++part) {
    CHECK(out.early.size() == part);
    reply({.transfer = 1, .part = part});
  }
  CHECK(last_chunk().done);
  reply({.transfer = 1, .match = {3}});
  CHECK_FALSE(state.store().has_view({"n1"}));
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "an unacknowledged chunk is resent after an election timeout") {
  sender.advance(turn);
  CHECK(out.early.size() == 1);
  wait(options.election_timeout);
  sender.advance(turn);
  CHECK(out.early.size() == 2);
  CHECK(last_chunk().part == 0);
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "S10: a transfer starts over when the follower has lost its chunks") {
  reply({.transfer = 1, .part = 1});
  reply({.transfer = 1, .part = 0});
  sender.advance(turn);
  CHECK(last_chunk().transfer == 2);
  CHECK(last_chunk().part == 0);
}

}  // namespace graftd
