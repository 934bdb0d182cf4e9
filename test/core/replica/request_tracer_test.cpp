#include "core/replica/request_tracer.hpp"

#include "core/kv/auth_key.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

TEST_CASE("requests are traced only at the full level, with truncated values") {
  std::vector<Event> events;
  Occasion turn{start, events};
  const PendingRequest request{.request = PutRequest{{{"k", std::string(1000, 'v')}}}};
  EventRecorder core({"n0"}, {1}, Trace::core);
  RequestTracer(core).trace_request(turn, request);
  CHECK(events.empty());
  EventRecorder full({"n0"}, {1}, Trace::full);
  RequestTracer(full).trace_request(turn, request);
  CHECK(std::get<event::ClientAsk>(events.at(0).body).value.size() == 128);
  CHECK(std::get<event::ClientAsk>(events.at(0).body).value_bytes == 1000);
}

TEST_CASE("the value that stores users and roles is never traced") {
  std::vector<Event> events;
  Occasion turn{start, events};
  EventRecorder full({"n0"}, {1}, Trace::full);
  RequestTracer(full).trace_response(
      turn, {.request = GetRequest{std::string(roster_key)}}, Found{"secret", {2}});
  CHECK(std::get<event::ClientAnswer>(events.at(0).body).value.empty());
}

}  // namespace graftd
