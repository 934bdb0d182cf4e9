#include "core/replica/lessor.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct LessorFixture : MemberFixture {
  LessorFixture() {
    elect();
    lessor.advance(turn);
    KeyTransaction grant;
    grant.then.push_back(GrantLease{id, 4s});
    lessor.on_applied(execute(grant));
  }

  void run(Duration time) {
    for (; time > 0s; time -= 100ms) {
      wait(100ms);
      lessor.advance_clock(turn.now.mono);
      lessor.advance(turn);
      lessor.on_applied(commit());
    }
  }

  const LeaseId id{9};
  Lessor lessor{options, raft, state};
};

}  // namespace

TEST_CASE_FIXTURE(LessorFixture, "the lessor revokes a lease when its TTL has passed") {
  run(3900ms);
  CHECK(std::get<LeasesReport>(lessor.report(id)).leases.at(0).left == 100ms);
  run(100ms);
  CHECK(state.store().leases().find(id) == nullptr);
  CHECK(std::holds_alternative<Missing>(std::get<Outcome>(lessor.renew(id))));
}

TEST_CASE_FIXTURE(LessorFixture, "a timely keep-alive needs no log entry") {
  run(1s);
  CHECK(std::get<Renewed>(std::get<Outcome>(lessor.renew(id))).time == 4s);
}

TEST_CASE_FIXTURE(LessorFixture,
                  "a keep-alive after a checkpoint succeeds once its own checkpoint is applied") {
  run(3500ms);
  const auto checkpoint = std::get<LeaseCheckpoint>(lessor.renew(id));
  CHECK(std::holds_alternative<Missing>(renewal_outcome(state.store().leases(), id)));
  execute(checkpoint);
  CHECK(std::holds_alternative<Renewed>(renewal_outcome(state.store().leases(), id)));
}

}  // namespace graftd
