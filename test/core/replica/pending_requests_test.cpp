#include "core/replica/pending_requests.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

Instant at(std::int64_t us) { return Instant(Duration(us)); }

WaitingRequest request_until(std::int64_t deadline_us) {
  return {.id = {1},
          .origin = std::nullopt,
          .request = PutRequest{{{"key", "value"}}},
          .asked = at(0),
          .deadline = at(deadline_us),
          .op = "",
          .phase = phase::Queued{}};
}

}  // namespace

TEST_CASE("a waiting request is found by what its phase is about, and only by that") {
  PendingRequests waiting;
  const Ticket ticket = waiting.add(request_until(10));
  waiting.move_to(ticket, phase::Forwarded{{"n1"}, {{1}, 5}});
  CHECK(waiting.forwarded_with({{1}, 5}) == ticket);
  waiting.move_to(ticket, phase::Reading{8});
  CHECK(!waiting.forwarded_with({{1}, 5}).has_value());
  CHECK(waiting.reading(8) == ticket);
  waiting.move_to(ticket, phase::Proposed{{4}, {2}});
  CHECK(!waiting.reading(8).has_value());
  CHECK(waiting.proposed_at({4}) == ticket);
  CHECK(waiting.reading().empty());
  CHECK(!waiting.any_in_phase<phase::Queued>());
  waiting.take(ticket);
  CHECK(!waiting.proposed_at({4}).has_value());
}

TEST_CASE("two requests may wait for the same index, and are found in the order they came") {
  PendingRequests waiting;
  const Ticket old = waiting.add(request_until(10));
  const Ticket young = waiting.add(request_until(10));
  waiting.move_to(old, phase::Proposed{{4}, {2}});
  waiting.move_to(young, phase::Proposed{{4}, {5}});
  CHECK(waiting.proposed_at({4}) == old);
  waiting.take(old);
  CHECK(waiting.proposed_at({4}) == young);
}

TEST_CASE("what is overdue is told oldest first, and the next deadline is known") {
  PendingRequests waiting;
  const Ticket late = waiting.add(request_until(30));
  const Ticket early = waiting.add(request_until(10));
  CHECK(waiting.deadline() == at(10));
  CHECK(waiting.overdue(at(9)).empty());
  CHECK(waiting.overdue(at(10)) == std::vector{early});
  CHECK(waiting.overdue(at(40)) == std::vector{early, late});
}

TEST_CASE("a write is handed out once, or as often as asked for if it is in a session") {
  const Put put{{{"key", "value"}}};
  PendingRequests waiting;
  const Ticket once = waiting.add(request_until(10));
  CHECK(std::get<Put>(waiting.hand_out_write(once)) == put);
  CHECK(std::get<Put>(waiting.hand_out_write(once)).pairs.empty());
  WaitingRequest request = request_until(10);
  request.request = PutRequest{put.pairs, SessionKey{"client", 1}};
  const Ticket again = waiting.add(std::move(request));
  CHECK(std::get<Put>(waiting.hand_out_write(again)) == put);
  CHECK(std::get<Put>(waiting.hand_out_write(again)) == put);
  waiting.take(once);
  waiting.take(again);
  CHECK(waiting.bytes() == 0);
}

TEST_CASE("the bytes that wait are counted, and given back") {
  PendingRequests waiting;
  const Ticket ticket = waiting.add(request_until(10));
  CHECK(waiting.bytes() == weight_of(request_until(10).request));
  waiting.take(ticket);
  CHECK(waiting.bytes() == 0);
  CHECK(waiting.size() == 0);
}

TEST_CASE("a forwarded request is taken once") {
  ForwardedRequests taken;
  CHECK(taken.take({"n1"}, {5}, {{1}, 7}));
  CHECK(!taken.take({"n1"}, {5}, {{1}, 7}));
  CHECK(taken.take({"n1"}, {5}, {{1}, 5}));
  CHECK(taken.take({"n2"}, {5}, {{1}, 7}));
}

TEST_CASE("a restarted peer numbers anew, and its former life is over") {
  ForwardedRequests taken;
  CHECK(taken.take({"n1"}, {5}, {{1}, 7}));
  CHECK(taken.take({"n1"}, {5}, {{2}, 7}));
  CHECK(!taken.take({"n1"}, {5}, {{1}, 8}));
}

TEST_CASE("what is too old to be remembered counts as taken") {
  ForwardedRequests taken;
  for (std::uint64_t number = 2; number < ForwardedRequests::remembered_max + 10; ++number) {
    CHECK(taken.take({"n1"}, {5}, {{1}, number}));
  }
  CHECK(!taken.take({"n1"}, {5}, {{1}, 1}));
  CHECK(!taken.take({"n1"}, {5}, {{1}, 3}));
}

TEST_CASE("M16: a server with another directory numbers anew") {
  ForwardedRequests taken;
  CHECK(taken.take({"n1"}, {5}, {{3}, 7}));
  CHECK(taken.take({"n1"}, {6}, {{1}, 7}));
  CHECK(!taken.take({"n1"}, {6}, {{1}, 7}));
}

TEST_CASE("K1: a late copy from the directory before is known, too") {
  ForwardedRequests taken;
  CHECK(taken.take({"n1"}, {5}, {{3}, 7}));
  CHECK(taken.take({"n1"}, {6}, {{1}, 7}));
  CHECK(!taken.take({"n1"}, {5}, {{3}, 7}));
  CHECK(taken.take({"n1"}, {6}, {{1}, 8}));
}

TEST_CASE("of too many senders the one that was silent the longest is forgotten") {
  ForwardedRequests taken;
  CHECK(taken.take({"n1"}, {1}, {{1}, 1}));
  CHECK(taken.take({"n1"}, {2}, {{1}, 1}));
  CHECK(taken.take({"n1"}, {1}, {{1}, 2}));
  for (std::uint64_t directory = 3; directory <= ForwardedRequests::senders_max + 1; ++directory) {
    CHECK(taken.take({"n1"}, {directory}, {{1}, 1}));
  }
  CHECK(!taken.take({"n1"}, {1}, {{1}, 2}));
  CHECK(taken.take({"n1"}, {2}, {{1}, 1}));
}

}  // namespace graftd
