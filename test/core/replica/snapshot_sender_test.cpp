#include "core/replica/snapshots/snapshot_sender.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>

// Tests how the leader sends a snapshot to a follower.

namespace graftd::replica {

namespace {

struct SnapshotSenderFixture : MemberFixture {
  // The leader has compacted its log, and the learner n1 has an empty one.
  SnapshotSenderFixture() : MemberFixture(two_members(MemberRole::learner)) {
    options.trailing_logs = 0;
    options.snapshot_chunk_bytes_max = 1;
    elect();
    execute(kv::Put{{{"a", "1"}, {"b", "2"}}});
    raft.on_snapshot_written(raft.state().log.last_position());
    raft.compact(ctx, std::nullopt);
    receive(raft.state().term(), raft::AppendReply{.accepted = false, .match = {1}});
    out.messages.clear();
    sender.advance(ctx, true);
  }

  raft::InstallSnapshotRequest last_chunk() const {
    return std::get<raft::InstallSnapshotRequest>(out.messages.at(out.messages.size() - 1).body);
  }

  void reply(const raft::InstallSnapshotReply& body) {
    sender.on_snapshot_reply(ctx, receive(raft.state().term(), body), body);
    sender.advance(ctx, true);
  }

  // Lets `timeouts` election timeouts pass, in which the follower answers every heartbeat round.
  void answer_heartbeats(int timeouts) {
    for (int i = 0; i < timeouts; ++i) {
      wait(options.election_timeout);
      Effects heartbeats;
      StepContext heartbeat_ctx{ctx.now, heartbeats};
      receive(raft.state().term(),
              raft::AppendReply{.round = raft.start_heartbeat_round(heartbeat_ctx)});
      sender.advance(ctx, true);
    }
  }

  std::ptrdiff_t chunks_sent() const {
    return std::ranges::count_if(out.messages, [](const raft::Message& message) {
      return std::holds_alternative<raft::InstallSnapshotRequest>(message.body);
    });
  }

  SnapshotSender sender{options, raft, state, monitor, recorder};
};

}  // namespace

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "a transfer sends a chunk per acknowledgment, and pins the log") {
  CHECK(sender.log_needed_after(ctx.now.mono) == Index{3});
  for (std::uint64_t chunk = 1; chunk < 10 && !last_chunk().done; ++chunk) {
    CHECK(out.messages.size() == chunk);
    reply({.transfer_id = 1, .next_chunk = chunk});
  }
  CHECK(last_chunk().done);
  reply({.transfer_id = 1, .match = {3}});
  CHECK_FALSE(state.store().has_view({"n1"}));
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "a chunk is resent only if a later heartbeat has overtaken it") {
  for (int i = 0; i < 10; ++i) {
    wait(options.election_timeout);
    sender.advance(ctx, true);
  }
  CHECK(chunks_sent() == 1);
  for (int i = 0; i < 10; ++i) {
    sender.on_write_in_progress({"n1"}, ctx.now.mono);
    answer_heartbeats(1);
  }
  CHECK(chunks_sent() == 1);
  answer_heartbeats(1);
  CHECK(chunks_sent() == 2);
  CHECK(last_chunk().chunk == 0);
}

TEST_CASE_FIXTURE(SnapshotSenderFixture, "failed transfers are repeated after growing delays") {
  std::uint64_t transfer_id = 1;
  reply({.transfer_id = transfer_id++, .next_chunk = 0});
  for (const int timeouts : {4, 16, 64, 64}) {
    reply({.transfer_id = transfer_id, .next_chunk = 0});
    answer_heartbeats(timeouts - 1);
    CHECK(last_chunk().transfer_id == transfer_id);
    answer_heartbeats(1);
    CHECK(last_chunk().transfer_id == ++transfer_id);
  }
  reply({.transfer_id = transfer_id, .next_chunk = 0});
  sender.on_connected({"n1"});
  sender.advance(ctx, true);
  CHECK(last_chunk().transfer_id == transfer_id + 1);
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "S10: a transfer starts over when the follower has lost its chunks") {
  reply({.transfer_id = 1, .next_chunk = 1});
  reply({.transfer_id = 1, .next_chunk = 0});
  CHECK(last_chunk().transfer_id == 2);
  CHECK(last_chunk().chunk == 0);
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "the window grows with each acknowledgment, and is one again after a loss") {
  options.snapshot_window_chunks = 4;
  for (int i = 0; i < 30; ++i) {
    execute(kv::Put{{{"key" + std::to_string(i), "v"}}});
  }
  reply({.transfer_id = 1, .next_chunk = 1});
  reply({.transfer_id = 1, .next_chunk = 0});
  const auto last_sent_after = [&](std::uint64_t acknowledged) {
    for (reply({.transfer_id = 2, .next_chunk = acknowledged}); sender.has_work();) {
      sender.advance(ctx, true);
    }
    return last_chunk().chunk;
  };
  CHECK_FALSE(sender.has_work());
  CHECK(last_sent_after(1) == 2);
  CHECK(last_sent_after(3) == 6);
  CHECK(last_sent_after(5) == 8);
  answer_heartbeats(2);
  CHECK(last_chunk().chunk == 5);
  CHECK(last_chunk().acknowledged == 5);
  CHECK_FALSE(sender.has_work());
  const std::ptrdiff_t sent = chunks_sent();
  reply({.transfer_id = 2, .next_chunk = 7});  // The follower had chunk 6, and lacks chunk 7.
  CHECK(chunks_sent() == sent + 1);
  CHECK(last_chunk().chunk == 7);
  CHECK(last_sent_after(9) == 12);
  wait(3s);
  CHECK(last_sent_after(11) == 12);  // Late acknowledgments shrink the window.
}

TEST_CASE_FIXTURE(SnapshotSenderFixture, "the history and the keys share the limit of a chunk") {
  options.snapshot_chunk_bytes_max = 40'000;
  // Yields 30 kB of keys from before the compacted revision, and 30 kB of history.
  for (int i = 0; i < 60; ++i) {
    execute(kv::Put{{{"key" + std::to_string(i), std::string(1000, 'x')}}});
    if (i == 30) {
      execute(kv::CompactHistory{});
    }
  }
  // The transfer starts over, and now includes the new keys.
  reply({.transfer_id = 1, .next_chunk = 1});
  reply({.transfer_id = 1, .next_chunk = 0});
  REQUIRE(last_chunk().transfer_id == 2);
  CHECK(last_chunk().data.size() > 30'000);
  CHECK(last_chunk().data.size() < 45'000);
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "a slow transfer keeps only a limited amount of compacted history") {
  options.snapshot_bytes_max = options.trailing_bytes_max = 1000;
  const auto overwrite = [&](int count) {
    for (int i = 0; i < count; ++i) {
      execute(kv::Put{{{"a", std::string(1000, 'x')}}});
    }
  };
  const auto compact = [&] {
    execute(kv::CompactHistory{});
    state.store().history().discard_compacted(sender.oldest_pinned(ctx.now.mono));
    sender.advance(ctx, true);
  };
  overwrite(40);
  reply({.transfer_id = 1, .next_chunk = 0});
  for (std::uint64_t chunk = 1; chunk < 30; ++chunk) {
    reply({.transfer_id = 2, .next_chunk = chunk});
  }
  compact();  // The history that has been sent does not count.
  CHECK(state.store().has_view({"n1"}));
  CHECK(state.store().history().retained() < state.store().revisions().compacted);
  overwrite(40);
  compact();
  CHECK(state.store().history().retained() == state.store().revisions().compacted);
  CHECK(last_chunk().transfer_id == 3);
}

TEST_CASE_FIXTURE(SnapshotSenderFixture,
                  "a transfer that outlasts the log ends at an entry that the log still follows") {
  execute(kv::Put{{{"a", "3"}}});
  execute(kv::Delete{"b"});
  raft.on_snapshot_written(raft.state().log.last_position());
  raft.compact(ctx, std::nullopt);
  kv::StateMachine received;
  ChunkPayload payload;
  for (std::uint64_t chunk = 1; chunk < 10 && !payload.metadata; ++chunk) {
    payload = std::get<ChunkPayload>(decode_payload(last_chunk()).value());
    for (const kv::KeyVersion& change : payload.changes) {
      CHECK(received.load_change(change));
    }
    reply({.transfer_id = 1, .next_chunk = chunk});
  }
  REQUIRE(payload.metadata);
  CHECK(payload.metadata->position == raft.state().log.last_position());
  CHECK(last_chunk().position == payload.metadata->position);
  CHECK(received.finish_loading(payload.metadata->revisions, {}));
  CHECK(received.digest() == state.store().digest());
}

}  // namespace graftd::replica
