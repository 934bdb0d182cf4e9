#include "core/replica/forwarder.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct ForwarderFixture : MemberFixture {
  ForwarderFixture() : MemberFixture(two_members()) { receive({2}, AppendRequest{}); }

  Ticket forward(Request request) {
    const Ticket ticket = add(std::move(request));
    forwarder.forward(turn, ticket, {"n1"});
    return ticket;
  }

  // Delivers the leader's reply to the request that was forwarded last.
  std::optional<Ticket> reply(Outcome outcome, Index applied) {
    const ForwardReply body{out.early.back().id, applied};
    return forwarder.on_reply(turn, receive({2}, body), body, std::move(outcome));
  }

  Forwarder forwarder{identity.node, raft, state, pending, responder};
};

}  // namespace

TEST_CASE_FIXTURE(ForwarderFixture,
                  "a reply is held until the follower has applied it or stops keeping up") {
  forward(DeleteRequest{"k"});
  CHECK_FALSE(reply(Applied{{7}}, {7}));
  forwarder.release_responses(turn, true);
  CHECK(out.answers.empty());
  forwarder.release_responses(turn, false);
  CHECK(std::get<Applied>(response()).index == Index{7});
}

TEST_CASE_FIXTURE(ForwarderFixture, "a request that the known leader rejects waits in the queue") {
  const Ticket ticket = forward(DeleteRequest{"k"});
  CHECK_FALSE(reply(Refused{ErrorCode::not_leader, ""}, {}));
  CHECK(pending.in_phase<phase::Queued>() == std::vector{ticket});
  CHECK_FALSE(pending.at(ticket).maybe_applied);
}

TEST_CASE_FIXTURE(
    ForwarderFixture,
    "K2: after a disconnect a read is retried, but a write without a session is not") {
  const Ticket read = forward(GetRequest{"k"});
  forward(DeleteRequest{"k"});
  forwarder.on_disconnected(turn, {"n1"});
  CHECK(pending.in_phase<phase::Queued>() == std::vector{read});
  CHECK(std::holds_alternative<Unknown>(response()));
}

TEST_CASE_FIXTURE(ForwarderFixture,
                  "K1: duplicates and requests from a term before the restart are not accepted") {
  const Message message = receive({2}, ForwardRequest{});
  CHECK(forwarder.accept(message, {42}));
  CHECK_FALSE(forwarder.accept(message, {42}));
  CHECK_FALSE(forwarder.accept(receive({1}, ForwardRequest{}), {42}));
  forwarder.on_state_lost();
  CHECK_FALSE(forwarder.accept(receive({2}, ForwardRequest{}), {42}));
}

}  // namespace graftd
