#include "core/replica/snapshot_manager.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct SnapshotManagerFixture : MemberFixture {
  // Delivers a snapshot at index 9 that has one key, as the only chunk of a transfer from n1.
  void receive_snapshot(std::uint64_t part, bool corrupt = false) {
    const Cell cell{"k", {"v", {1}}};
    StateMachine store;
    store.load(cell.key, cell.versioned);
    const SnapshotHead head{{{9}, {2}, {5}},
                            {1},
                            raft.configuration(),
                            corrupt ? Digest{} : state_digest(store, {}),
                            store.revisions()};
    const InstallRequest request{.transfer = 1, .part = part, .position = head.position};
    snapshots.on_install_request(
        turn, receive({2}, request), request, {.cells = {cell}, .head = head});
  }

  void finish_write() {
    snapshots.on_state_written(turn, {}, [&] { restored = true; });
  }

  SnapshotManager snapshots{identity.node, options, raft, state, recorder, start};
  bool restored = false;
};

}  // namespace

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "S11: one save runs at a time, and Raft learns of it when it is durable") {
  elect();
  options.snapshot_bytes_max = 1;
  snapshots.advance(turn, std::nullopt);
  CHECK_FALSE(out.state);
  snapshots.on_applied(raft.log().at({2}));
  snapshots.advance(turn, std::nullopt);
  CHECK(std::exchange(out.state, std::nullopt).has_value());
  snapshots.on_applied(raft.log().at({2}));
  snapshots.advance(turn, std::nullopt);
  CHECK_FALSE(out.state);
  CHECK(raft.snapshot().index == Index{});
  finish_write();
  CHECK(raft.snapshot().index == Index{2});
}

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "S9: a received snapshot is installed and acknowledged only when it is durable") {
  receive_snapshot(0);
  REQUIRE(out.state);
  CHECK(out.speak.empty());
  CHECK(state.index() == Index{});
  finish_write();
  CHECK(restored);
  CHECK(state.index() == Index{9});
  CHECK(state.store().find("k") != nullptr);
  CHECK(std::get<InstallReply>(out.speak.at(0).body).match == Index{9});
}

TEST_CASE_FIXTURE(SnapshotManagerFixture,
                  "S13: an unexpected or corrupt chunk restarts the transfer") {
  SUBCASE("not the first chunk") { receive_snapshot(3); }
  SUBCASE("wrong digest") { receive_snapshot(0, true); }
  CHECK_FALSE(snapshots.is_receiving());
  CHECK_FALSE(out.state);
  CHECK(std::get<InstallReply>(out.speak.at(0).body).part == 0);
}

}  // namespace graftd
