#include "core/replica/membership_controller.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct MembershipFixture : MemberFixture {
  MembershipFixture() { elect(); }

  void change(Request request) {
    membership.start_change(add(std::move(request)));
    for (int step = 0; step < 3; ++step) {
      membership.advance(turn);
      commit();
    }
  }

  MembershipController membership{identity, options, raft, pending, responder};
};

}  // namespace

TEST_CASE_FIXTURE(
    MembershipFixture,
    "M7: a joining server becomes a learner, and the request waits until it responds") {
  change(JoinRequest{{"n1"}, "h:2", "h:2", {7}});
  CHECK(membership.report(turn.now.mono).members.at(1).member.role == MemberRole::learner);
  CHECK(out.answers.empty());
}

TEST_CASE_FIXTURE(MembershipFixture, "a server cannot join at the address of a running member") {
  change(JoinRequest{{"n1"}, "h:1", "h:1", {7}});
  CHECK(error_code(response()) == ErrorCode::conflict);
}

TEST_CASE_FIXTURE(MembershipFixture,
                  "a learner can be removed, but the last voter and an unknown member cannot") {
  change(JoinRequest{{"n1"}, "h:2", "h:2", {7}, true, true});
  change(RemoveRequest{{"n1"}});
  CHECK(out.answers.size() == 2);
  CHECK(std::holds_alternative<Applied>(response()));
  change(RemoveRequest{{"n1"}});
  CHECK(error_code(response()) == ErrorCode::not_found);
  change(RemoveRequest{{"n0"}});
  CHECK(error_code(response()) == ErrorCode::conflict);
}

TEST_CASE_FIXTURE(MembershipFixture, "a leadership transfer fails without another voter") {
  membership.start_transfer(turn, add(TransferRequest{}), {});
  CHECK(error_code(response()) == ErrorCode::conflict);
}

}  // namespace graftd
