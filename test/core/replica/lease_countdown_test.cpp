#include "core/replica/leases/lease_countdown.hpp"

#include <doctest/doctest.h>

// Tests the leader's lease timers, in particular across leader changes.

namespace graftd::replica {
namespace {

using namespace std::chrono_literals;

// One lease of 6 s under a series of leaders, whose entries are committed at once.
struct LeaseCountdownFixture {
  LeaseCountdownFixture() {
    countdown.start(leases, now);
    leases.grant(id, 6s, applied);
    countdown.grant(id, 6s);
  }

  void elect() {
    countdown.start(leases, now);
    countdown.advance(now, true);
  }

  void commit(const std::optional<kv::LeaseCheckpoint>& checkpoint) {
    if (checkpoint) {
      leases.apply(*checkpoint);
      applied = applied.next();
    }
  }

  // Advances time in steps of at most 50 ms, and stops early if the lease expires.
  void run(Duration duration, bool has_quorum = true) {
    for (const Instant end = now + duration; now < end && !has_expired;) {
      now = std::min({now + 50ms, end, countdown.next_deadline().value_or(end)});
      countdown.advance(now, has_quorum);
      countdown.resume(leases, applied);
      has_expired = !countdown.drain_expired(1).empty();
      commit(countdown.poll_checkpoint(applied, applied.next()));
    }
  }

  // Handles a keep-alive, and returns the checkpoint that it has to wait for, if any.
  std::optional<kv::LeaseCheckpoint> start_renewal() {
    REQUIRE(countdown.renew(id, *leases.find(id)));
    return countdown.has_checkpoint(id, *leases.find(id), applied)
               ? std::optional(countdown.suspend({&id, 1}, applied, applied.next()))
               : std::nullopt;
  }

  void renew() {
    commit(start_renewal());
    countdown.resume(leases, applied);
  }

  const LeaseId id{9};
  Options options;
  LeaseCountdown countdown{options};
  kv::Leases leases;
  Instant now{};
  Index applied{1};
  bool has_expired = false;
};

}  // namespace

TEST_CASE_FIXTURE(LeaseCountdownFixture,
                  "L2: a lease that is not renewed expires although leaders keep changing") {
  Duration term_duration = 300ms;
  SUBCASE("three times a second") {}
  SUBCASE("twenty times a second") { term_duration = 50ms; }
  SUBCASE("every second") { term_duration = 1s; }
  SUBCASE("every three seconds") { term_duration = 3s; }
  SUBCASE("just before it would expire") { term_duration = 5900ms; }
  while (!has_expired && now < Instant(1min)) {
    run(term_duration);
    elect();
  }
  CHECK(now >= Instant(6s));
  CHECK(now <= Instant(12s));
}

TEST_CASE_FIXTURE(LeaseCountdownFixture,
                  "L1: a keep-alive after a checkpoint remains in effect under the next leader") {
  run(5s);
  REQUIRE(leases.find(id)->deadline != Duration{});
  renew();
  elect();
  run(5900ms);
  CHECK_FALSE(has_expired);
  run(200ms);
  CHECK(has_expired);
}

TEST_CASE_FIXTURE(LeaseCountdownFixture,
                  "L1: a keep-alive also clears a checkpoint that is not applied yet") {
  std::optional<kv::LeaseCheckpoint> proposed;
  while (!proposed) {
    countdown.advance(now += 50ms, true);
    proposed = countdown.poll_checkpoint(applied, applied.next());
  }
  CHECK(start_renewal().has_value());
  CHECK(start_renewal().has_value());
}

TEST_CASE_FIXTURE(LeaseCountdownFixture,
                  "L1: time without a quorum and pauses of the leader do not count") {
  run(1min, false);
  now += 1min;
  run(5s);
  CHECK_FALSE(has_expired);
}

TEST_CASE_FIXTURE(LeaseCountdownFixture,
                  "L1: the TTL starts when a slow keep-alive is acknowledged") {
  run(5s);
  const std::optional<kv::LeaseCheckpoint> clearing = start_renewal();
  REQUIRE(clearing);
  run(10s);
  commit(clearing);
  run(5900ms);
  CHECK_FALSE(has_expired);
  run(200ms);
  CHECK(has_expired);
}

TEST_CASE_FIXTURE(LeaseCountdownFixture, "L1: a holder has time to find the new leader") {
  run(5900ms);
  elect();
  run(900ms);
  CHECK_FALSE(has_expired);
}

TEST_CASE_FIXTURE(LeaseCountdownFixture, "a holder that renews on time causes no log writes") {
  for (int i = 0; i < 30; ++i) {
    run(2s);
    renew();
  }
  CHECK(applied == Index{1});
}

TEST_CASE_FIXTURE(LeaseCountdownFixture, "a new leader inherits many leases in slices") {
  const LeaseId last{100 + 3 * LeaseCountdown::slice_leases};
  for (LeaseId other{100}; other <= last; ++other.value) {
    leases.grant(other, 6s);
  }
  elect();
  CHECK(countdown.next_deadline() == now + 5ms);
  CHECK(countdown.time_left(last, *leases.find(last)) == 6s);
  for (int slice = 0; slice < 3; ++slice) {
    countdown.advance(now += 5ms, true);
    if (slice == 0) {
      CHECK(countdown.renew(last, *leases.find(last)));
    }
    countdown.inherit_next(leases);
  }
  while (now < Instant(6s)) {
    countdown.advance(now += 5ms, true);
  }
  CHECK(countdown.drain_expired(leases.all().size()).size() == leases.all().size() - 1);
  CHECK(countdown.time_left(last, *leases.find(last)) == 5ms);
  CHECK_FALSE(countdown.renew(id, *leases.find(id)));
}

TEST_CASE("a checkpoint does not affect a lease that was granted again under the same ID") {
  kv::Leases leases;
  leases.grant({9}, 6s, {20});
  leases.apply({.clock = 1s, .as_of = {19}, .deadlines = {{{9}, 2s}}});
  CHECK(leases.find({9})->deadline == Duration{});
}

}  // namespace graftd::replica
