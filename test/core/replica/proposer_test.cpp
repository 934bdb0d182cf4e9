#include "core/replica/writes/proposer.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how the leader proposes writes and responds to them.

namespace graftd::replica {

TEST_CASE_FIXTURE(MemberFixture, "a write is answered when its entry is applied") {
  elect();
  proposer.propose_write(ctx, add(kv::PutRequest{{{"k", "v"}}}));
  CHECK(out.responses.empty());
  commit();
  CHECK(std::get<kv::AppliedResponse>(response()).index == Index{3});
}

TEST_CASE_FIXTURE(MemberFixture,
                  "C11: a proposal fails if an entry of another term takes its index") {
  elect();
  proposer.propose_write(ctx, add(kv::DeleteRequest{"k"}));
  proposer.on_applied(
      ctx, {{3}, {9}, {}, kv::encode_command(kv::Noop{})}, kv::AppliedResponse{{3}});
  CHECK(error_code(response()) == kv::ErrorCode::not_leader);
}

TEST_CASE_FIXTURE(MemberFixture, "G1: a write is delayed while too much is uncommitted") {
  elect();
  options.uncommitted_bytes_max = 1;
  proposer.propose_write(ctx, add(kv::DeleteRequest{"a"}));
  proposer.propose_write(ctx, add(kv::DeleteRequest{"b"}));
  proposer.advance(ctx);
  CHECK(raft.state().log.last_index() == Index{3});
  CHECK(out.responses.empty());
  commit();
  proposer.advance(ctx);
  commit();
  CHECK(std::get<kv::AppliedResponse>(response()).index == Index{4});
}

TEST_CASE_FIXTURE(MemberFixture, "an abandoned proposal is retried only if it is in a session") {
  CHECK(proposer.abandon(ctx, add(kv::DeleteRequest{"k", kv::SessionKey{"client", 1}})));
  CHECK_FALSE(proposer.abandon(ctx, add(kv::DeleteRequest{"k"})));
  CHECK(std::holds_alternative<kv::UnknownOutcome>(response()));
}

TEST_CASE_FIXTURE(MemberFixture,
                  "a user's expensive transactions wait for each other, and nothing else does") {
  elect();
  const auto is_proposed = [&](const std::string& user, std::size_t comparisons) {
    const kv::Txn txn{std::vector(comparisons, kv::Comparison{.range = kv::prefix_range("a")}),
                      {kv::PutOp{"k", "v"}},
                      {}};
    const PendingId id = pending.add(
        {.request = kv::TxnRequest{txn}, .author = std::make_shared<Author>(Author{user})});
    proposer.propose_write(ctx, id);
    return std::holds_alternative<phase::Proposed>(pending.at(id).phase);
  };
  for (int i = 0; i < 200; ++i) {
    REQUIRE(is_proposed("user of an empty range", 1));
  }
  for (int i = 0; i < 20; ++i) {
    execute(kv::Put{{{"a" + std::to_string(i), ""}}});
  }
  CHECK(is_proposed("ann", 100));
  const Index expensive = raft.state().log.last_index();
  CHECK_FALSE(is_proposed("ann", 1));
  CHECK(is_proposed("ann", 0));
  CHECK(is_proposed("bob", 100));
  commit();
  proposer.shares().extend(expensive, ctx.now.mono + 1s);
  CHECK(proposer.shares().release(state.index(), ctx.now.mono));
  CHECK_FALSE(is_proposed("ann", 1));
  CHECK(proposer.shares().release(state.index(), proposer.next_deadline()));
  CHECK(is_proposed("ann", 1));
}

TEST_CASE_FIXTURE(MemberFixture, "the writes that wait for a user's share leave room for others") {
  elect();
  options.pending_bytes_max = 8 << 20;
  proposer.shares().add({1000}, "ann", 1000);
  const auto put = [&](const std::string& user) {
    const PendingId id = pending.add({.request = kv::PutRequest{{{"k", std::string(1 << 20, 'v')}}},
                                      .author = std::make_shared<Author>(Author{user})});
    proposer.propose_write(ctx, id);
    return id;
  };
  const PendingId first = put("ann");
  for (int i = 0; i < 10; ++i) {
    put("ann");
  }
  CHECK(pending.bytes() <= 6 << 20);
  REQUIRE_FALSE(out.responses.empty());
  CHECK(error_code(out.responses.back().body) == kv::ErrorCode::busy);
  CHECK(std::holds_alternative<phase::Proposed>(pending.at(put("bob")).phase));

  // Unless there is backpressure, a write that already waits keeps its place.
  proposer.propose_write(ctx, first);
  CHECK(pending.contains(first));

  // Once the earlier writes have ended, the user's next one is accepted.
  REQUIRE(proposer.shares().release({1000}, ctx.now.mono));
  commit();
  CHECK(std::holds_alternative<phase::Proposed>(pending.at(put("ann")).phase));
}

}  // namespace graftd::replica
