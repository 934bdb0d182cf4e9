#include "core/replica/pending_requests.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

Instant at(std::int64_t us) { return Instant(Duration(us)); }

PendingRequest request_until(std::int64_t deadline_us) {
  return {.id = {1},
          .origin = std::nullopt,
          .request = PutRequest{{{"key", "value"}}},
          .received_at = at(0),
          .deadline = at(deadline_us),
          .trace_id = "",
          .phase = phase::Queued{}};
}

}  // namespace

TEST_CASE("a waiting request is found by what its phase is about, and only by that") {
  PendingRequests pending;
  const Ticket ticket = pending.add(request_until(10));
  pending.set_phase(ticket, phase::Forwarded{{"n1"}, {{1}, 5}});
  CHECK(pending.find_forwarded({{1}, 5}) == ticket);
  pending.set_phase(ticket, phase::Reading{8});
  CHECK(!pending.find_forwarded({{1}, 5}).has_value());
  CHECK(pending.find_read(8) == ticket);
  pending.set_phase(ticket, phase::Proposed{{4}, {2}});
  CHECK(!pending.find_read(8).has_value());
  CHECK(pending.find_proposed({4}) == ticket);
  CHECK(pending.reads().empty());
  CHECK(!pending.any_in_phase<phase::Queued>());
  pending.remove(ticket);
  CHECK(!pending.find_proposed({4}).has_value());
}

TEST_CASE("two requests may wait for the same index, and are found in the order they came") {
  PendingRequests pending;
  const Ticket old = pending.add(request_until(10));
  const Ticket young = pending.add(request_until(10));
  pending.set_phase(old, phase::Proposed{{4}, {2}});
  pending.set_phase(young, phase::Proposed{{4}, {5}});
  CHECK(pending.find_proposed({4}) == old);
  pending.remove(old);
  CHECK(pending.find_proposed({4}) == young);
}

TEST_CASE("what is overdue is told oldest first, and the next deadline is known") {
  PendingRequests pending;
  const Ticket late = pending.add(request_until(30));
  const Ticket early = pending.add(request_until(10));
  CHECK(pending.next_deadline() == at(10));
  CHECK(pending.expired(at(9)).empty());
  CHECK(pending.expired(at(10)) == std::vector{early});
  CHECK(pending.expired(at(40)) == std::vector{early, late});
}

TEST_CASE("a write is handed out once, or as often as asked for if it is in a session") {
  const Put put{{{"key", "value"}}};
  PendingRequests pending;
  const Ticket once = pending.add(request_until(10));
  CHECK(std::get<Put>(pending.take_write(once)) == put);
  CHECK(std::get<Put>(pending.take_write(once)).pairs.empty());
  PendingRequest request = request_until(10);
  request.request = PutRequest{put.pairs, SessionKey{"client", 1}};
  const Ticket again = pending.add(std::move(request));
  CHECK(std::get<Put>(pending.take_write(again)) == put);
  CHECK(std::get<Put>(pending.take_write(again)) == put);
  pending.remove(once);
  pending.remove(again);
  CHECK(pending.bytes() == 0);
}

TEST_CASE("the bytes that wait are counted, and given back") {
  PendingRequests pending;
  const Ticket ticket = pending.add(request_until(10));
  CHECK(pending.bytes() == weight_of(request_until(10).request));
  pending.remove(ticket);
  CHECK(pending.bytes() == 0);
  CHECK(pending.size() == 0);
}

TEST_CASE("a retry marks a write as maybe applied, but not a read") {
  PendingRequests pending;
  const Ticket write = pending.add(request_until(10));
  const Ticket read = pending.add({.request = GetRequest{"key"}});
  pending.retry(write);
  pending.retry(read);
  CHECK(pending.at(write).maybe_applied);
  CHECK_FALSE(pending.at(read).maybe_applied);
}

}  // namespace graftd
