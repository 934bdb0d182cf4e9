#include "core/replica/reads/read_service.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests when reads and batches of keep-alives may be served. The scenarios in
// test/simulation/scenarios/reads cover whole clusters.

namespace graftd::replica {

namespace {

// Member n0 as a follower of n1 in term 2, with one uncommitted entry of that term at index 2.
struct FollowerReadFixture : MemberFixture {
  FollowerReadFixture() : MemberFixture(two_members()) { append_put("1"); }

  void append_put(const std::string& value) {
    const Position last = raft.state().log.last_position();
    Entry entry{.index = last.index.next(),
                .term = {2},
                .log_hash = {},
                .payload = kv::encode_command(kv::Put{{{"k", value}}})};
    entry.log_hash = next_log_hash(last.log_hash, entry.term, entry.payload);
    receive({2}, raft::AppendRequest{last.index, last.term, {}, 0, {entry}});
  }

  void read() { reads.start_linearizable(ctx, add(kv::GetRequest{"k"})); }

  // Ends the batch, and returns the last read ID of each request that it sent.
  std::vector<std::uint64_t> requests() {
    out.messages.clear();
    raft.end_batch(ctx);
    std::vector<std::uint64_t> last_reads;
    for (const raft::Message& message : out.messages) {
      last_reads.push_back(std::get<raft::ReadIndexRequest>(message.body).last_read);
    }
    return last_reads;
  }

  // Returns the number of responses so far.
  std::size_t serve() {
    commit();
    reads.serve_confirmed(ctx);
    return out.responses.size();
  }

  using Ids = std::vector<std::uint64_t>;
  Lessor lessor{options, raft, state};
  ReadViews views{options, state, pending, responder};
  ReadService reads{raft, state, pending, responder, lessor, views};
};

// A new leader that has inherited the leases 1 and 2, each with a key, and has checkpointed them.
struct KeepAliveBatchFixture : MemberFixture {
  KeepAliveBatchFixture() {
    elect();
    execute(kv::Txn{.then_ops = {kv::GrantLeaseOp{one, 5s}, kv::PutOp{"a", "", one}}});
    execute(kv::Txn{.then_ops = {kv::GrantLeaseOp{two, 6s}, kv::PutOp{"b", "", two}}});
    execute(kv::LeaseCheckpoint{
        .clock = 1s, .as_of = state.index(), .deadlines = {{one, 5s}, {two, 6s}}});
    lessor.advance(ctx);
  }

  void renew(std::vector<LeaseId> ids, std::optional<kv::AuthGuard> guard = {}) {
    reads.start_linearizable(
        ctx,
        pending.add({.request = kv::KeepAliveRequest{std::move(ids)}, .guard = std::move(guard)}));
  }

  void serve() {
    commit();
    reads.serve_confirmed(ctx);
    commit();
  }

  std::vector<Duration> ttls(std::size_t response_number) const {
    std::vector<Duration> result;
    for (const kv::LeaseRenewal& renewal :
         std::get<kv::KeepAliveResponse>(out.responses.at(response_number).body).renewals) {
      result.push_back(renewal.ttl);
    }
    return result;
  }

  const LeaseId one{1};
  const LeaseId two{2};
  const LeaseId unknown{3};
  Lessor lessor{options, raft, state};
  ReadViews views{options, state, pending, responder};
  ReadService reads{raft, state, pending, responder, lessor, views};
};

}  // namespace

TEST_CASE_FIXTURE(FollowerReadFixture, "one request covers the waiting reads, but no later one") {
  read();
  read();
  CHECK(requests() == Ids{2});
  read();
  CHECK(requests() == Ids{3});
  receive({2}, raft::ReadIndexReply{identity.incarnation, 2, {2}});
  CHECK(serve() == 2);
  CHECK(std::get<kv::GetResponse>(response()).value == "1");
}

TEST_CASE_FIXTURE(FollowerReadFixture, "R8: a follower waits until it has applied the read index") {
  read();
  receive({2}, raft::ReadIndexReply{identity.incarnation, 1, {3}});
  CHECK(serve() == 0);
  append_put("2");
  receive({2}, raft::AppendRequest{{3}, {2}, {3}, 0, {}});
  CHECK(serve() == 1);
  CHECK(std::get<kv::GetResponse>(response()).value == "2");
}

TEST_CASE_FIXTURE(FollowerReadFixture, "a request without a reply is repeated") {
  read();
  CHECK(requests() == Ids{1});
  append_put("2");
  CHECK(requests().empty());
  wait(options.heartbeat_interval);
  append_put("3");
  CHECK(requests() == Ids{1});
}

TEST_CASE_FIXTURE(FollowerReadFixture, "R7: a reply to another process, term or read is ignored") {
  read();
  receive({2}, raft::ReadIndexReply{identity.incarnation.next(), 1, {2}});
  receive({1}, raft::ReadIndexReply{identity.incarnation, 1, {2}});
  receive({2}, raft::ReadIndexReply{identity.incarnation, 2, {2}});
  CHECK(serve() == 0);
}

TEST_CASE_FIXTURE(FollowerReadFixture,
                  "a follower that has committed other entries in this term serves no read") {
  receive({2}, raft::AppendRequest{{2}, {2}, {2}, 0, {}});
  receive(
      {2},
      raft::AppendRequest{.prev_index = {2}, .prev_term = {2}, .commit = {2}, .prev_hash = {77}});
  read();
  receive({2}, raft::ReadIndexReply{identity.incarnation, 1, {2}});
  CHECK(serve() == 0);
}

TEST_CASE_FIXTURE(FollowerReadFixture,
                  "a leader's uncommitted conflict does not discredit a follower") {
  receive({2}, raft::AppendRequest{{2}, {2}, {2}, 0, {}});
  receive(
      {2},
      raft::AppendRequest{.prev_index = {2}, .prev_term = {2}, .commit = {1}, .prev_hash = {77}});
  CHECK(raft.state().disputed_index() == Index{});
}

TEST_CASE_FIXTURE(FollowerReadFixture,
                  "a follower that has committed other entries serves no read") {
  receive({2}, raft::AppendRequest{{2}, {2}, {2}, 0, {}});
  receive({3}, raft::AppendRequest{{1}, {1}, {}, 0, {}});
  read();
  receive({3}, raft::ReadIndexReply{identity.incarnation, 1, {2}});
  CHECK(serve() == 0);
}

TEST_CASE_FIXTURE(KeepAliveBatchFixture,
                  "the leader serves no read before it has applied the index") {
  raft.propose(ctx, kv::encode_command(kv::Put{{{"k", "v"}}}), "");
  raft.on_persisted(ctx, raft::to_persisted(std::exchange(out.write, {})));
  reads.start_linearizable(ctx, add(kv::GetRequest{"k"}));
  raft.end_batch(ctx);
  reads.serve_confirmed(ctx);
  CHECK(out.responses.empty());
  serve();
  CHECK(std::get<kv::GetResponse>(response()).value == "v");
}

TEST_CASE_FIXTURE(KeepAliveBatchFixture,
                  "keep-alives that are confirmed together share one entry") {
  const Index before = raft.state().log.last_index();
  renew({one, unknown, one});
  renew({two});
  serve();
  CHECK(raft.state().log.last_index() == before.next());
  CHECK(ttls(0) == std::vector<Duration>{5s, 0s, 5s});
  CHECK(ttls(1) == std::vector<Duration>{6s});
}

TEST_CASE_FIXTURE(KeepAliveBatchFixture, "a batch of keep-alives ends before a forbidden lease") {
  const kv::AuthGuard guard{.lease_key_ranges = {{kv::single_key_range("a")}}};
  renew({one, unknown, two, one}, guard);
  serve();
  CHECK(ttls(0) == std::vector<Duration>{5s, 0s});
  CHECK(state.store().leases().find(two)->deadline == 6s);
  renew({two, one}, guard);
  serve();
  CHECK(error_code(response()) == kv::ErrorCode::forbidden);
}

}  // namespace graftd::replica
