#include "core/replica/requests/request_tracer.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests the trace events for client requests and responses.

namespace graftd::replica {

TEST_CASE("requests are traced only at the full level, with truncated values") {
  std::vector<event::Event> events;
  event::Context ctx{start_time, events};
  const PendingRequest request{.request = kv::PutRequest{{{"k", std::string(1000, 'v')}}}};
  event::Recorder core({"n0"}, {1}, event::TraceLevel::core);
  RequestTracer(core).trace_request(ctx, request, {});
  CHECK(events.empty());
  event::Recorder full({"n0"}, {1}, event::TraceLevel::full);
  RequestTracer(full).trace_request(ctx, request, {});
  CHECK(std::get<event::ClientRequest>(events.at(0).body).value.size() == 128);
  CHECK(std::get<event::ClientRequest>(events.at(0).body).value_bytes == 1000);
}

TEST_CASE("the value that stores users and roles is never traced") {
  std::vector<event::Event> events;
  event::Context ctx{start_time, events};
  event::Recorder full({"n0"}, {1}, event::TraceLevel::full);
  RequestTracer(full).trace_response(
      ctx, {.request = kv::GetAuthRequest{}}, kv::GetResponse{"secret", {2}});
  CHECK(std::get<event::ClientResponse>(events.at(0).body).value.empty());
}

}  // namespace graftd::replica
