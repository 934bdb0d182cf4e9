#include "core/replica/proposer.hpp"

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
  CHECK(raft.log().last_index() == Index{3});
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

}  // namespace graftd::replica
