#include "core/replica/membership/membership_controller.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd::replica {

TEST_CASE("a wire version is usable only if every other member is known to support it") {
  RecoveredState recovered = MemberFixture::two_members();
  CHECK_FALSE(MemberFixture(recovered).raft.state().all_members_support(1));
  recovered.peer_incarnations[{"n1"}] = {
      .storage_id = voter_at("h:2").storage_id, .incarnation = {1}, .max_version = 9};
  const MemberFixture member(recovered);
  CHECK(member.raft.state().all_members_support(9));
  CHECK_FALSE(member.raft.state().all_members_support(10));
}

TEST_CASE("the leader raises the cluster version once every member supports it") {
  for (const std::uint8_t supported : {std::uint8_t{1}, cluster_version_max}) {
    RecoveredState recovered = MemberFixture::two_members(MemberRole::learner);
    recovered.peer_incarnations[{"n1"}] = {
        .storage_id = voter_at("h:2").storage_id, .incarnation = {1}, .max_version = supported};
    MemberFixture member(recovered);
    member.elect();
    MembershipController(
        member.identity, member.options, member.raft, member.pending, member.responder)
        .advance(member.ctx);
    CHECK(member.state.store().version() == 1);
    member.commit();
    CHECK(member.state.store().version() == supported);
  }
}

TEST_CASE("a user cannot write in the session of another") {
  MemberFixture member;
  member.elect();
  const auto succeeds = [&](const kv::Command& command, kv::OwnerId user) {
    member.raft.propose(member.ctx, kv::encode_command(command, kv::AuthGuard{.owner = user}), "");
    return !error_code(member.commit().response);
  };
  const kv::SessionStamp stamp{.time_us = 1, .ttl_us = 1000, .sessions_max = 10};
  REQUIRE(succeeds(kv::OpenSession{"s", stamp}, {1}));
  const kv::SessionKey key{kv::session_id("s", member.state.index()), 1};
  CHECK_FALSE(succeeds(kv::SessionWrite{key, stamp, kv::Delete{"theirs"}}, {3}));
  CHECK(succeeds(kv::SessionWrite{key, stamp, kv::Delete{"mine"}}, {1}));
}

}  // namespace graftd::replica
