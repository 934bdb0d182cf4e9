#include "core/replica/requests/pending_requests.hpp"

#include <doctest/doctest.h>

// Tests the table of pending requests and its indexes.

namespace graftd::replica {

namespace {

Instant instant_at(std::int64_t us) { return Instant(Duration(us)); }

PendingRequest request_with_deadline(std::int64_t deadline_us) {
  return {.id = {1},
          .origin = std::nullopt,
          .request = kv::PutRequest{{{"key", "value"}}},
          .received_at = instant_at(0),
          .deadline = instant_at(deadline_us),
          .op_id = "",
          .phase = phase::Queued{}};
}

}  // namespace

TEST_CASE("a pending request is found only by the lookup for its current phase") {
  PendingRequests pending;
  const PendingId pending_id = pending.add(request_with_deadline(10));
  pending.set_phase(pending_id, phase::Forwarded{{"n1"}, {{1}, 5}});
  CHECK(pending.find_forwarded({{1}, 5}) == pending_id);
  pending.set_phase(pending_id, phase::Reading{8});
  CHECK(!pending.find_forwarded({{1}, 5}).has_value());
  CHECK(pending.reads(8) == std::vector{pending_id});
  CHECK(pending.reads(7).empty());
  pending.set_phase(pending_id, phase::Proposed{{4}, {2}});
  CHECK(!pending.has_read_up_to(8));
  CHECK(pending.find_proposed({4}) == pending_id);
  CHECK(pending.reads().empty());
  CHECK(!pending.any_in_phase<phase::Queued>());
  pending.remove(pending_id);
  CHECK(!pending.find_proposed({4}).has_value());
}

TEST_CASE("two requests may wait for the same index and are found in order of arrival") {
  PendingRequests pending;
  const PendingId older = pending.add(request_with_deadline(10));
  const PendingId newer = pending.add(request_with_deadline(10));
  pending.set_phase(older, phase::Proposed{{4}, {2}});
  pending.set_phase(newer, phase::Proposed{{4}, {5}});
  CHECK(pending.find_proposed({4}) == older);
  pending.remove(older);
  CHECK(pending.find_proposed({4}) == newer);
}

TEST_CASE("expired requests are returned in deadline order, and the next deadline is reported") {
  PendingRequests pending;
  const PendingId late = pending.add(request_with_deadline(30));
  const PendingId early = pending.add(request_with_deadline(10));
  CHECK(pending.next_deadline() == instant_at(10));
  CHECK(pending.expired(instant_at(9)).empty());
  CHECK(pending.expired(instant_at(10)) == std::vector{early});
  CHECK(pending.expired(instant_at(40)) == std::vector{early, late});
}

TEST_CASE("a write can be extracted once, or repeatedly if it is in a session") {
  const kv::Put put{{{"key", "value"}}};
  PendingRequests pending;
  const PendingId plain = pending.add(request_with_deadline(10));
  CHECK(std::get<kv::Put>(pending.extract_write(plain)) == put);
  CHECK(std::get<kv::Put>(pending.extract_write(plain)).pairs.empty());
  PendingRequest request = request_with_deadline(10);
  request.request = kv::PutRequest{put.pairs, kv::SessionKey{"client", 1}};
  const PendingId in_session = pending.add(std::move(request));
  CHECK(std::get<kv::Put>(pending.extract_write(in_session)) == put);
  CHECK(std::get<kv::Put>(pending.extract_write(in_session)) == put);
  pending.remove(plain);
  pending.remove(in_session);
  CHECK(pending.bytes() == 0);
}

TEST_CASE("the byte count rises when a request is added and falls when it is removed") {
  PendingRequests pending;
  const PendingId pending_id = pending.add(request_with_deadline(10));
  CHECK(pending.bytes() == kv::approximate_bytes(request_with_deadline(10).request));
  pending.remove(pending_id);
  CHECK(pending.bytes() == 0);
  CHECK(pending.size() == 0);
}

TEST_CASE("a retry marks a write as maybe applied, but not a read") {
  PendingRequests pending;
  const PendingId write =
      pending.add({.request = kv::DeleteRequest{"key", kv::SessionKey{"s", 1}}});
  const PendingId read = pending.add({.request = kv::GetRequest{"key"}});
  pending.retry(write);
  pending.retry(read);
  CHECK(pending.at(write).maybe_applied);
  CHECK_FALSE(pending.at(read).maybe_applied);
}

}  // namespace graftd::replica
