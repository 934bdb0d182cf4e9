#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd::replica {

TEST_CASE("a wire version is usable only if every other member is known to support it") {
  RecoveredState recovered = MemberFixture::two_members();
  CHECK_FALSE(MemberFixture(recovered).raft.all_members_support(1));
  recovered.peer_incarnations[{"n1"}] = {
      .storage_id = voter_at("h:2").storage_id, .incarnation = {1}, .max_version = 9};
  const MemberFixture member(recovered);
  CHECK(member.raft.all_members_support(9));
  CHECK_FALSE(member.raft.all_members_support(10));
}

}  // namespace graftd::replica
