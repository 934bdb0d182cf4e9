#include "core/replica/leases/lessor.hpp"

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
  const std::vector<LeaseId> ids{id};
  Lessor lessor{options, raft, state};
};

}  // namespace

TEST_CASE_FIXTURE(LessorFixture, "the lessor revokes a lease when its TTL has passed") {
  run(3900ms);
  CHECK(std::get<kv::LeasesResponse>(lessor.lease_status({.lease = id})).leases.at(0).remaining ==
        100ms);
  run(100ms);
  CHECK(state.store().leases().find(id) == nullptr);
  CHECK(lessor.renew(ids).value().renewals.at(0).ttl == 0s);
}

TEST_CASE_FIXTURE(LessorFixture, "a timely keep-alive needs no log entry") {
  run(1s);
  CHECK(lessor.renew(ids).value().renewals.at(0).ttl == 4s);
}

TEST_CASE_FIXTURE(LessorFixture,
                  "a keep-alive after a checkpoint succeeds once its own checkpoint is applied") {
  run(3500ms);
  CHECK_FALSE(lessor.renew(ids).has_value());
  lessor.propose_renewal(ctx, ids, "");
  CHECK(keep_alive_response(state.store().leases(), ids).renewals.at(0).ttl == 0s);
  commit();
  CHECK(keep_alive_response(state.store().leases(), ids).renewals.at(0).ttl == 4s);
}

TEST_CASE_FIXTURE(LessorFixture,
                  "leases that expire together are revoked a bounded number at a time") {
  for (std::uint64_t other = 100; other < 100 + Lessor::revocations_max + 200; ++other) {
    lessor.on_applied(execute(kv::Txn{.then_ops = {kv::GrantLeaseOp{{other}, 1s}}}));
  }
  run(900ms);
  wait(100ms);
  lessor.advance_clock(ctx.now.mono);
  for (int step = 0; step < 50; ++step) {
    lessor.advance(ctx);
  }
  const std::uint64_t proposed = raft.state().log.last_index().value - state.index().value;
  CHECK(proposed >= Lessor::revocations_max);
  CHECK(proposed <= Lessor::revocations_max + 1);  // One entry may be a checkpoint.
  commit();
  run(300ms);
  CHECK(state.store().leases().all().size() == 1);
}

TEST_CASE_FIXTURE(LessorFixture, "the keys of a lease are listed in pages, and only on request") {
  for (char first = 'a'; first < 'a' + 12; ++first) {
    execute(kv::Txn{.then_ops = {kv::PutOp{std::string(100'000, first), "", id}}});
  }
  const auto read = [&](const kv::LeasesRequest& request) {
    return std::get<kv::LeasesResponse>(lessor.lease_status(request));
  };
  CHECK(read({.lease = id, .with_keys = false}).leases.at(0).keys.empty());
  const kv::LeasesResponse first = read({.lease = id});
  REQUIRE(first.more);
  const kv::LeasesResponse second =
      read({.lease = id, .after_key = first.leases.at(0).keys.back()});
  CHECK_FALSE(second.more);
  CHECK(first.leases.at(0).keys.size() + second.leases.at(0).keys.size() == 12);
}

}  // namespace graftd::replica
