#include "core/replica/requests/responder.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests where responses are sent and when an error becomes an unknown outcome.

namespace graftd::replica {

TEST_CASE_FIXTURE(MemberFixture, "the response to a forwarded request goes to its follower") {
  const PendingId pending_id =
      pending.add({.origin = Origin{{"n1"}, {{1}, 7}}, .request = kv::GetRequest{"k"}});
  responder.respond(ctx, pending_id, kv::NotFound{});
  CHECK(out.responses.empty());
  CHECK(out.messages.at(0).to == NodeId{"n1"});
  CHECK(std::get<raft::ForwardReply>(out.messages.at(0).body).request_id.number == 7);
  CHECK(pending.size() == 0);
}

TEST_CASE_FIXTURE(
    MemberFixture,
    "K3: an error after an attempt that may have been applied becomes UnknownOutcome") {
  const PendingId pending_id = add(kv::DeleteRequest{"k", kv::SessionKey{"s", 1}});
  pending.retry(pending_id);
  responder.respond(ctx, pending_id, kv::Error{kv::ErrorCode::busy, "busy"});
  CHECK(std::holds_alternative<kv::UnknownOutcome>(response()));
}

TEST_CASE_FIXTURE(
    MemberFixture,
    "K3: a timeout is UnknownOutcome for a proposed write and an error for a queued one") {
  responder.respond_timed_out(ctx, add(kv::DeleteRequest{"k"}), false);
  CHECK(error_code(response()) == kv::ErrorCode::quorum_timeout);
  const PendingId proposed = add(kv::DeleteRequest{"k"});
  pending.set_phase(proposed, phase::Proposed{{5}, {2}});
  responder.respond_timed_out(ctx, proposed, true);
  CHECK(std::holds_alternative<kv::UnknownOutcome>(response()));
}

}  // namespace graftd::replica
