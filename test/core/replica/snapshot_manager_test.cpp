#include "core/replica/snapshots/snapshot_manager.hpp"

#include "core/replica/snapshots/snapshot_receiver.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests saving local snapshots and installing received ones.

namespace graftd::replica {

namespace {

struct SnapshotManagerFixture : MemberFixture {
  // Delivers a snapshot at index 9 that has one key, as the only chunk of a transfer from n1.
  void receive_snapshot(std::uint64_t chunk) {
    const kv::KeyValue kv{"k", {"v", {1}}};
    store.load(kv.key, kv.versioned);
    const kv::SnapshotMetadata metadata{{{9}, {2}, {5}},
                                        {1},
                                        raft.state().configuration(),
                                        kv::compute_state_hash(store, {}),
                                        store.revisions()};
    const raft::InstallSnapshotRequest request{
        .transfer_id = 1, .chunk = chunk, .position = metadata.position};
    receiver.on_snapshot_request(
        ctx, receive({2}, request), request, {.kvs = {kv}, .metadata = metadata});
  }

  // Delivers a chunk with one key that is not the last chunk of its transfer.
  void receive_chunk(std::uint64_t chunk, std::uint64_t acknowledged = 0) {
    const raft::InstallSnapshotRequest request{.transfer_id = 1,
                                               .chunk = chunk,
                                               .position = {{9}, {2}, {5}},
                                               .acknowledged = acknowledged};
    receiver.on_snapshot_request(
        ctx, receive({2}, request), request, {.kvs = {{"k" + std::to_string(chunk), {"v", {1}}}}});
  }

  std::uint64_t last_acknowledgment() const {
    return std::get<raft::InstallSnapshotReply>(out.messages_after_persist.back().body).next_chunk;
  }

  void advance() {
    receiver.advance(ctx);
    if (!receiver.is_receiving()) {
      disk.discard_chunks(ctx);
    }
    snapshots.save_if_due(ctx);
    snapshots.compact_log(ctx, std::nullopt);
  }

  void finish_write() {
    disk.on_written(ctx, {});
    receiver.advance(ctx);
  }

  kv::StateMachine store;  // What receive_snapshot() delivers.
  SnapshotDisk disk;
  SnapshotManager snapshots{
      identity.node, options, raft, state, monitor, recorder, disk, start_time};
  SnapshotReceiver receiver{
      options, raft, state, monitor, recorder, disk, [this](StepContext&) { restored = true; }};
  bool restored = false;
};

}  // namespace

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "S11: one save runs at a time, and Raft learns of it when it is durable") {
  elect();
  options.snapshot_bytes_max = 1;
  advance();
  CHECK_FALSE(out.snapshot_write);
  snapshots.on_applied(raft.state().log.at({2}));
  advance();
  CHECK(std::exchange(out.snapshot_write, std::nullopt).has_value());
  snapshots.on_applied(raft.state().log.at({2}));
  advance();
  CHECK_FALSE(out.snapshot_write);
  CHECK(raft.state().snapshot_position.index == Index{});
  finish_write();
  CHECK(raft.state().snapshot_position.index == Index{2});
}

TEST_CASE_FIXTURE(SnapshotManagerFixture, "each save by size comes early by a new random amount") {
  elect();
  options.snapshot_bytes_max = 1000 * approximate_bytes(raft.state().log.at({2}));
  std::set<int> counts;
  for (int save = 0; save < 20; ++save) {
    int count = 0;
    for (; !out.snapshot_write && count <= 1000; ++count) {
      snapshots.on_applied(raft.state().log.at({2}));
      advance();
    }
    counts.insert(count);
    out.snapshot_write.reset();
    disk.on_written(ctx, {.has_failed = true});  // The same state is saved again.
  }
  CHECK(counts.size() > 5);
  CHECK(*counts.begin() >= 750);
  CHECK(*counts.rbegin() <= 1000);
}

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "S9: a received snapshot is installed and acknowledged only when it is durable") {
  receive_snapshot(0);
  REQUIRE(out.snapshot_write);
  CHECK(out.messages_after_persist.empty());
  CHECK(state.index() == Index{});
  CHECK(state.is_loaded());
  finish_write();
  CHECK_FALSE(state.is_loaded());
  CHECK(out.messages_after_persist.empty());
  const auto load = std::get<kv::SharedSnapshotLoad>(out.snapshot_write.value());
  load->result = kv::Snapshot{load->metadata, store, {}};
  finish_write();
  CHECK(restored);
  CHECK(state.index() == Index{9});
  CHECK(state.store().find("k") != nullptr);
  CHECK(std::get<raft::InstallSnapshotReply>(out.messages_after_persist.at(0).body).match ==
        Index{9});
}

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "the chunks that arrive during a write share the next one, up to the window") {
  options.snapshot_window_chunks = 4;
  for (const std::uint64_t chunk : {0U, 1U, 3U, 1U, 4U, 2U}) {
    receive_chunk(chunk);
  }
  finish_write();
  CHECK(last_acknowledgment() == 1);
  const auto& merged = std::get<kv::SnapshotChunk>(out.snapshot_write.value());
  CHECK_FALSE(merged.first);
  CHECK(merged.kvs.size() == 3);
  finish_write();
  CHECK(last_acknowledgment() == 4);
  receive_chunk(7, 6);  // The leader counts chunks that this member does not have.
  CHECK(last_acknowledgment() == 0);
}

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "a snapshot that cannot be loaded makes the member reload its old files") {
  receive_snapshot(0);
  finish_write();
  finish_write();
  CHECK(out.must_reload);
  CHECK_FALSE(restored);
  CHECK(raft.state().snapshot_position.index == Index{});
  CHECK(last_acknowledgment() == 0);
}

TEST_CASE_FIXTURE(SnapshotManagerFixture, "S13: an unexpected chunk restarts the transfer") {
  receive_snapshot(3);
  CHECK_FALSE(receiver.is_receiving());
  CHECK_FALSE(out.snapshot_write);
  CHECK(std::get<raft::InstallSnapshotReply>(out.messages_after_persist.at(0).body).next_chunk ==
        0);
}

TEST_CASE_FIXTURE(SnapshotManagerFixture, "the chunks of an abandoned transfer are freed once") {
  receive_chunk(0);
  finish_write();
  out.snapshot_write.reset();
  receive({3}, raft::AppendRequest{});
  advance();
  const auto write = std::get<kv::SnapshotChunk>(std::exchange(out.snapshot_write, {}).value());
  CHECK(write.first);
  CHECK(write.kvs.empty());
  finish_write();
  advance();
  CHECK_FALSE(out.snapshot_write);
}

}  // namespace graftd::replica
