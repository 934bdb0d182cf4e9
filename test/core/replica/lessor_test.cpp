#include "core/replica/lessor.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests lease expiry and keep-alives on the leader.

namespace graftd::replica {

namespace {

// A leader that has granted one lease with a TTL of 4 s.
struct LessorFixture : MemberFixture {
  LessorFixture() {
    elect();
    lessor.advance(ctx);
    kv::Txn grant;
    grant.then_ops.push_back(kv::GrantLeaseOp{id, 4s});
    lessor.on_applied(execute(grant));
  }

  void run(Duration duration) {
    for (; duration > 0s; duration -= 100ms) {
      wait(100ms);
      lessor.advance_clock(ctx.now.mono);
      lessor.advance(ctx);
      lessor.on_applied(commit());
    }
  }

  const LeaseId id{9};
  Lessor lessor{options, raft, state};
};

}  // namespace

TEST_CASE_FIXTURE(LessorFixture, "the lessor revokes a lease when its TTL has passed") {
  run(3900ms);
  CHECK(std::get<kv::LeasesResponse>(lessor.lease_status(id)).leases.at(0).remaining == 100ms);
  run(100ms);
  CHECK(state.store().leases().find(id) == nullptr);
  CHECK(std::holds_alternative<kv::NotFound>(std::get<kv::Response>(lessor.renew(id))));
}

TEST_CASE_FIXTURE(LessorFixture, "a timely keep-alive needs no log entry") {
  run(1s);
  CHECK(std::get<kv::KeepAliveResponse>(std::get<kv::Response>(lessor.renew(id))).ttl == 4s);
}

TEST_CASE_FIXTURE(LessorFixture,
                  "a keep-alive after a checkpoint succeeds once its own checkpoint is applied") {
  run(3500ms);
  const auto checkpoint = std::get<kv::LeaseCheckpoint>(lessor.renew(id));
  CHECK(std::holds_alternative<kv::NotFound>(keep_alive_response(state.store().leases(), id)));
  execute(checkpoint);
  CHECK(std::holds_alternative<kv::KeepAliveResponse>(
      keep_alive_response(state.store().leases(), id)));
}

}  // namespace graftd::replica
