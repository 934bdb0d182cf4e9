#include "core/replica/membership/membership_controller.hpp"

#include "core/replica/membership/member_change.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests membership changes and leadership transfer on the leader.

namespace graftd::replica {

namespace {

struct MembershipFixture : MemberFixture {
  MembershipFixture() { elect(); }

  // Starts a membership change and runs the controller for three steps, committing after each.
  void change(kv::Request request) {
    membership.start_change(add(std::move(request)));
    for (int step = 0; step < 3; ++step) {
      membership.advance(ctx);
      commit();
    }
  }

  MembershipController membership{identity, options, raft, pending, responder};
};

}  // namespace

TEST_CASE_FIXTURE(
    MembershipFixture,
    "M7: a joining server becomes a learner, and the request waits until it responds") {
  change(kv::JoinRequest{{"n1"}, "h:2", "h:2", {7}});
  CHECK(membership.member_list(ctx.now.mono).members.at(1).member.role == MemberRole::learner);
  CHECK(out.responses.empty());
}

TEST_CASE_FIXTURE(MembershipFixture, "a server cannot join at the address of a running member") {
  change(kv::JoinRequest{{"n1"}, "h:1", "h:1", {7}});
  CHECK(error_code(response()) == kv::ErrorCode::conflict);
}

TEST_CASE_FIXTURE(MembershipFixture,
                  "a learner can be removed, but the last voter and an unknown member cannot") {
  change(kv::JoinRequest{{"n1"}, "h:2", "h:2", {7}, true, true});
  change(kv::removal_of({"n1"}));
  CHECK(out.responses.size() == 2);
  CHECK(std::holds_alternative<kv::AppliedResponse>(response()));
  change(kv::removal_of({"n1"}));
  CHECK(error_code(response()) == kv::ErrorCode::not_found);
  change(kv::removal_of({"n0"}));
  CHECK(error_code(response()) == kv::ErrorCode::conflict);
}

TEST_CASE_FIXTURE(MembershipFixture,
                  "M7: the request decides whether promoting a voter or a lagging learner fails") {
  change(kv::JoinRequest{{"n1"}, "h:2", "h:2", {7}, true, true});
  const auto promote_at_once = [&](const std::string& name) {
    change(kv::MemberChangeRequest{.action = kv::MemberChangeRequest::Action::promote,
                                   .name = {name}});
    return std::get<kv::Error>(response()).message;
  };
  CHECK(promote_at_once("n0") == member_errors::not_learner);
  CHECK(promote_at_once("n1") == member_errors::not_in_sync);
  change(kv::promotion_of({"n0"}));
  CHECK(std::holds_alternative<kv::AppliedResponse>(response()));
  change(kv::promotion_of({"n1"}));
  CHECK(pending.size() == 1);
  CHECK(!raft.state().configuration().is_voter({"n1"}));
}

TEST_CASE_FIXTURE(MembershipFixture, "a leadership transfer fails without another voter") {
  membership.start_transfer(ctx, add(kv::TransferRequest{}), {});
  CHECK(error_code(response()) == kv::ErrorCode::conflict);
}

}  // namespace graftd::replica
