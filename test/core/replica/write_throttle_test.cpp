#include "core/replica/writes/write_throttle.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>

// Tests that writes are slowed to the speed of the snapshots.

namespace graftd::replica {

namespace {

// The leader n0 of two or three voters, elected by n1.
struct ThrottledLeader : MemberFixture {
  explicit ThrottledLeader(bool has_third_voter = false)
      : MemberFixture(cluster_of(has_third_voter)) {
    wait(2s);
    raft.tick(ctx);
    const Position last = raft.state().log.last_position();
    for (const bool pre_vote : {true, false}) {
      receive(raft.state().term(), raft::VoteReply{pre_vote, true, last.index, last.term});
      commit();
    }
    REQUIRE(raft.state().is_leader());
  }

  static RecoveredState cluster_of(bool has_third_voter) {
    RecoveredState recovered = two_members();
    Entry& first = recovered.entries.front();
    Configuration configuration = decode_configuration_entry(first.payload).value();
    if (has_third_voter) {
      configuration.members[{"n2"}] = voter_at("h:3");
    }
    first.payload = encode_configuration_entry(configuration);
    first.log_hash = next_log_hash({}, first.term, first.payload);
    return recovered;
  }

  // Makes `follower` acknowledge the log up to the leader's first entry, and report `rate`.
  void report(const std::string& follower, std::uint64_t rate) {
    const raft::AppendReply reply{.accepted = true, .match = {2}, .write_rate = rate};
    raft.receive(
        ctx,
        {{{follower}, identity.node, {{1}, ++messages_received}, {}, raft.state().term(), reply},
         {42}});
  }
};

}  // namespace

TEST_CASE("G8: a writer is slowed to the speed of the snapshots and never stalls") {
  const Options options;
  for (const std::int64_t disk_rate : {2 << 20, 20 << 20, 200 << 20}) {
    CAPTURE(disk_rate);
    SnapshotPacer pacer(options);
    std::uint64_t unsaved = 0;
    std::uint64_t written = 0;
    std::uint64_t slowest = raft::unlimited_rate;
    Instant save_ends_at{};
    // The writer offers 400 MiB per second for 100 s.
    for (Instant now{}; now < Instant(100s); now += 1ms) {
      if (pacer.saving_bytes() > 0 && now >= save_ends_at) {
        pacer.on_save_finished(now);
      }
      if (pacer.saving_bytes() == 0 && unsaved >= options.snapshot_bytes_max) {
        save_ends_at = now + Duration(static_cast<std::int64_t>(unsaved) * 1'000'000 / disk_rate);
        pacer.on_save_started(now, std::exchange(unsaved, 0));
      }
      const std::uint64_t rate = std::min<std::uint64_t>(pacer.write_rate(now, unsaved), 400 << 20);
      slowest = std::min(slowest, rate);
      unsaved += rate / 1000;
      written += rate / 1000;
    }
    CHECK(slowest >= static_cast<std::uint64_t>(disk_rate) / 5);
    CHECK(written >= static_cast<std::uint64_t>(disk_rate) * 95);
    CHECK(pacer.saving_bytes() + unsaved < options.unsaved_bytes_max * 2 / 3);
  }
}

TEST_CASE("writes stop at the backlog limit") {
  const Options options;
  CHECK(SnapshotPacer(options).write_rate({}, options.unsaved_bytes_max - 1) > 0);
  CHECK(SnapshotPacer(options).write_rate({}, options.unsaved_bytes_max) == 0);
}

TEST_CASE_FIXTURE(MemberFixture, "delayed writes are proposed in order at the permitted rate") {
  elect();
  raft.set_write_rate(1'000'000);
  const std::string value(100'000, 'v');
  const PendingId first = add(kv::PutRequest{{{"a", value}}});
  const PendingId second = add(kv::PutRequest{{{"b", value}}});
  const PendingId third = add(kv::DeleteRequest{"c"});
  for (const PendingId pending_id : {first, second, third}) {
    proposer.propose_write(ctx, pending_id);
  }
  proposer.advance(ctx);
  CHECK(pending.in_phase<phase::Delayed>() == std::vector{second, third});
  const Duration delay = proposer.next_deadline() - ctx.now.mono;
  CHECK((delay > 80ms && delay < 110ms));
  wait(delay);
  proposer.advance(ctx);
  CHECK(pending.in_phase<phase::Delayed>() == std::vector{third});
  CHECK(proposer.total_delay() == 2 * delay);
  raft.set_write_rate(raft::unlimited_rate);
  proposer.advance(ctx);
  CHECK(proposer.next_deadline() == Instant::max());
  commit();
  CHECK(out.responses.size() == 3);
}

TEST_CASE_FIXTURE(MemberFixture, "a compaction overtakes a delayed write, which can time out") {
  elect();
  raft.set_write_rate(0);
  const PendingId write = add(kv::DeleteRequest{"a"});
  proposer.propose_write(ctx, write);
  proposer.propose(ctx, add(kv::CompactRequest{}), kv::CompactHistory{});
  commit();
  CHECK(std::holds_alternative<kv::AppliedResponse>(response()));
  responder.respond_timed_out(ctx, write, true);
  CHECK(error_code(response()) == kv::ErrorCode::busy);
}

TEST_CASE("a follower that the quorum needs sets the write rate") {
  ThrottledLeader leader(true);
  const Instant now = leader.ctx.now.mono;
  leader.report("n1", 100);
  CHECK(leader.raft.state().sustainable_write_rate(now, 5000) == 100);
  leader.report("n2", raft::unlimited_rate);
  CHECK(leader.raft.state().sustainable_write_rate(now, 5000) == 5000);
  leader.report("n1", 0);
  CHECK(leader.raft.state().sustainable_write_rate(now, 5000) == raft::unlimited_rate);
}

TEST_CASE("G8: a follower at its backlog limit is sent no entries") {
  ThrottledLeader leader;
  leader.report("n1", 0);
  leader.execute(kv::Delete{"k"});
  CHECK(leader.raft.state().progress_of({"n1"})->next() == Index{3});
  leader.report("n1", 1);
  CHECK(leader.raft.state().progress_of({"n1"})->next() == Index{4});
}

TEST_CASE("a write weighs what it reads, and a Kubernetes update weighs nothing") {
  kv::StateMachine store;
  store.apply({1}, kv::encode_command(kv::Put{{{"k", std::string(1 << 20, 'v')}}}));
  const auto weight_of = [&](kv::Txn txn) {
    return ApplyShares::weight_of(kv::TxnRequest{std::move(txn)}, store);
  };
  const kv::KeyRange key = kv::single_key_range("k");
  const kv::Comparison unchanged{key, kv::CompareTarget::mod_revision};
  CHECK(weight_of({{unchanged}, {kv::PutOp{"k", std::string(100'000, 'v')}}, {kv::RangeOp{key}}}) ==
        0);
  CHECK(weight_of({std::vector(320, unchanged)}) == 10);
  kv::Comparison by_value{key, kv::CompareTarget::value, kv::Relation::equal, "a"};
  CHECK(weight_of({{by_value}}) == 0);
  by_value.relation = kv::Relation::greater;
  CHECK(weight_of({{by_value, by_value}}) == 34);
  by_value.range = kv::single_key_range("an earlier entry may create this key");
  CHECK(weight_of({{by_value}}) == 1);
  CHECK(ApplyShares::weight_of(kv::PutRequest{std::vector(320, kv::PutOp{"k", ""})}, store) == 10);
}

}  // namespace graftd::replica
