#include "core/replica/writes/forwarder.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how a follower forwards requests to the leader and handles the replies.

namespace graftd::replica {

namespace {

// Member n0 as a follower of n1 in term 2.
struct ForwarderFixture : MemberFixture {
  ForwarderFixture() : MemberFixture(two_members()) { receive({2}, raft::AppendRequest{}); }

  PendingId forward(kv::Request request) {
    const PendingId pending_id = add(std::move(request));
    forwarder.forward(ctx, pending_id, {"n1"});
    return pending_id;
  }

  // Delivers the leader's reply to the request that was forwarded last.
  std::optional<PendingId> reply(kv::Response response, Index applied) {
    const raft::ForwardReply body{out.messages.back().id, applied};
    return forwarder.on_reply(ctx, receive({2}, body), body, {std::move(response)});
  }

  Forwarder forwarder{identity.node, options, raft, state, pending, responder};
};

}  // namespace

TEST_CASE_FIXTURE(ForwarderFixture,
                  "a reply is held until the follower has applied it or stops keeping up") {
  forward(kv::DeleteRequest{"k"});
  CHECK_FALSE(reply(kv::AppliedResponse{{7}}, {7}));
  forwarder.release_responses(ctx, true);
  CHECK(out.responses.empty());
  forwarder.release_responses(ctx, false);
  CHECK(std::get<kv::AppliedResponse>(response()).index == Index{7});
}

TEST_CASE_FIXTURE(ForwarderFixture, "a keep-alive is answered at once, or else repeated") {
  const kv::KeepAliveResponse renewed{{{LeaseId{1}, 10s}}};
  const PendingId pending_id = forward(kv::KeepAliveRequest{{{1}}});
  wait(2s);
  CHECK(reply(renewed, {7}) == pending_id);
  CHECK(out.responses.empty());
  forwarder.forward(ctx, pending_id, {"n1"});
  CHECK_FALSE(reply(renewed, {7}));
  CHECK(std::holds_alternative<kv::KeepAliveResponse>(response()));
}

TEST_CASE_FIXTURE(ForwarderFixture, "only a reply with the shape of its request is accepted") {
  std::vector<std::pair<kv::Request, kv::Response>> pairs = {
      {kv::DeleteRequest{"k"}, kv::AppliedResponse{}},
      {kv::MembersRequest{}, kv::MembersResponse{}},
      {kv::LeasesRequest{}, kv::LeasesResponse{}},
      {kv::KeepAliveRequest{{{1}}}, kv::KeepAliveResponse{{{LeaseId{1}, 10s}}}},
      {kv::KeepAliveRequest{{{2}, {1}}},
       kv::KeepAliveResponse{{{LeaseId{2}, 10s}, {LeaseId{1}, 10s}}}}};
  const std::vector<std::pair<kv::Operation, kv::OperationResult>> operations = {
      {kv::PutOp{}, std::monostate{}},
      {kv::DeleteRangeOp{}, kv::DeleteResult{}},
      {kv::RangeOp{}, kv::RangeResult{}},
      {kv::GrantLeaseOp{}, kv::GrantLeaseResult{}}};
  const auto add_txn = [&](const kv::Txn& txn, const kv::TxnResult& result) {
    pairs.emplace_back(kv::TxnRequest{txn}, kv::TxnResponse{{}, {}, result});
  };
  for (const auto& [operation, result] : operations) {
    const kv::Txn txn{{}, {operation}, {}};
    const kv::TxnResult txn_result{true, {result}};
    add_txn(txn, txn_result);
    add_txn({{}, {kv::NestedTxn{{txn}}}, {}}, {true, {kv::NestedTxnResult{{txn_result}}}});
  }
  add_txn({{kv::Comparison{}}, {}, {}}, {false, {}});
  for (std::size_t request = 0; request < pairs.size(); ++request) {
    for (std::size_t answer = 0; answer < pairs.size(); ++answer) {
      CAPTURE(request);
      CAPTURE(answer);
      out.responses.clear();
      forward(pairs[request].first);
      reply(pairs[answer].second, {});
      CHECK(out.responses.empty() == (request != answer));
    }
  }
}

TEST_CASE_FIXTURE(ForwarderFixture, "a request that the known leader rejects waits in the queue") {
  const PendingId pending_id = forward(kv::DeleteRequest{"k"});
  CHECK_FALSE(reply(kv::Error{kv::ErrorCode::not_leader, ""}, {}));
  CHECK(pending.in_phase<phase::Queued>() == std::vector{pending_id});
  CHECK_FALSE(pending.at(pending_id).maybe_applied);
}

TEST_CASE_FIXTURE(
    ForwarderFixture,
    "K2: after a disconnect a read is retried, but a write without a session is not") {
  const PendingId read = forward(kv::LeasesRequest{});
  forward(kv::DeleteRequest{"k"});
  forwarder.on_disconnected(ctx, {"n1"});
  CHECK(pending.in_phase<phase::Queued>() == std::vector{read});
  CHECK(std::holds_alternative<kv::UnknownOutcome>(response()));
}

TEST_CASE_FIXTURE(ForwarderFixture,
                  "K1: duplicates and requests from a term before the restart are not accepted") {
  const raft::Message message = receive({2}, raft::ForwardRequest{});
  CHECK(forwarder.accept(message, {42}));
  CHECK_FALSE(forwarder.accept(message, {42}));
  CHECK_FALSE(forwarder.accept(receive({1}, raft::ForwardRequest{}), {42}));
  forwarder.on_state_lost();
  CHECK_FALSE(forwarder.accept(receive({2}, raft::ForwardRequest{}), {42}));
}

}  // namespace graftd::replica
