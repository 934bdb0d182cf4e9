#include "core/replica/proposer.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

TEST_CASE_FIXTURE(MemberFixture, "a write is answered when its entry is applied") {
  elect();
  proposer.propose_write(turn, add(PutRequest{{{"k", "v"}}}));
  CHECK(out.answers.empty());
  commit();
  CHECK(std::get<Applied>(response()).index == Index{3});
}

TEST_CASE_FIXTURE(MemberFixture,
                  "C11: a proposal fails if an entry of another term takes its index") {
  elect();
  proposer.propose_write(turn, add(DeleteRequest{"k"}));
  proposer.on_applied(turn, {{3}, {9}, {}, encode_command(Noop{})}, Applied{{3}});
  CHECK(error_code(response()) == ErrorCode::not_leader);
}

TEST_CASE_FIXTURE(MemberFixture, "G1: a write is rejected while too much is uncommitted") {
  elect();
  options.uncommitted_bytes_max = 1;
  proposer.propose_write(turn, add(DeleteRequest{"a"}));
  proposer.propose_write(turn, add(DeleteRequest{"b"}));
  CHECK(error_code(response()) == ErrorCode::busy);
  CHECK(pending.size() == 1);
}

TEST_CASE_FIXTURE(MemberFixture, "an abandoned proposal is retried only if it is in a session") {
  CHECK(proposer.abandon(turn, add(DeleteRequest{"k", SessionKey{"client", 1}})));
  CHECK_FALSE(proposer.abandon(turn, add(DeleteRequest{"k"})));
  CHECK(std::holds_alternative<Unknown>(response()));
}

}  // namespace graftd
