#include "core/replica/responder.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

TEST_CASE_FIXTURE(MemberFixture, "the response to a forwarded request goes to its follower") {
  const Ticket ticket =
      pending.add({.origin = Origin{{"n1"}, {{1}, 7}}, .request = GetRequest{"k"}});
  responder.respond(turn, ticket, Missing{});
  CHECK(out.answers.empty());
  CHECK(out.early.at(0).to == NodeId{"n1"});
  CHECK(std::get<ForwardReply>(out.early.at(0).body).request.number == 7);
  CHECK(pending.size() == 0);
}

TEST_CASE_FIXTURE(MemberFixture,
                  "K3: an error after an attempt that may have been applied becomes Unknown") {
  const Ticket ticket = add(DeleteRequest{"k"});
  pending.retry(ticket);
  responder.respond(turn, ticket, Refused{ErrorCode::busy, "busy"});
  CHECK(std::holds_alternative<Unknown>(response()));
}

TEST_CASE_FIXTURE(MemberFixture,
                  "K3: a timeout is Unknown for a proposed write and an error for a queued one") {
  responder.respond_timed_out(turn, add(DeleteRequest{"k"}), false);
  CHECK(error_code(response()) == ErrorCode::no_quorum);
  const Ticket proposed = add(DeleteRequest{"k"});
  pending.set_phase(proposed, phase::Proposed{{5}, {2}});
  responder.respond_timed_out(turn, proposed, true);
  CHECK(std::holds_alternative<Unknown>(response()));
}

}  // namespace graftd
