#include "net/api/watch.hpp"

#include "net/api/responses.hpp"
#include "test/net/api/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

// Tests the /v1/watch route: its parameters, and its output as server-sent events or NDJSON.

using namespace graftd::api;
using namespace graftd;
using namespace graftd::test;

namespace {

kv::WatchRequest parse_as_watch(const http::Request& request) {
  return std::get<kv::WatchRequest>(parse_call(request).request.value());
}

std::string watch_rejection(const std::string& target) {
  auto parsed = parse_request(make_request("GET", target), {});
  REQUIRE(std::holds_alternative<http::Response>(parsed));
  return std::get<http::Response>(parsed).body;
}

// Revision 7 changes two keys, and revision 8 changes one.
const kv::WatchBatch sample_batch{
    {{"a", {7}, kv::VersionedValue{"x", {7}, {{3}, 2}}, kv::VersionedValue{"w", {3}, {{3}, 1}}},
     {"b", {7}, std::nullopt, std::nullopt},
     {"c", {8}, kv::VersionedValue{"\xff", {8}, {{8}, 1}}, std::nullopt}},
    {10}};

}  // namespace

TEST_CASE("a watch request is parsed into a key range and a start revision") {
  const kv::WatchRequest all = parse_as_watch(make_request("GET", "/v1/watch"));
  CHECK(all.range == kv::prefix_range(""));
  CHECK(all.start_revision == Revision{});
  CHECK(all.respond_immediately);
  CHECK(parse_as_watch(make_request("GET", "/v1/watch?key=a%2Fb")).range ==
        kv::single_key_range("a/b"));
  const http::Request by_prefix =
      make_request("GET", "/v1/watch?prefix=a/&start_revision=7&prev_kv");
  CHECK(parse_as_watch(by_prefix).range == kv::prefix_range("a/"));
  CHECK(parse_as_watch(by_prefix).start_revision == Revision{7});
  CHECK(parse_as_watch(by_prefix).prev_kv);
  // A browser that reconnects repeats the original URL and adds a Last-Event-ID header.
  CHECK(parse_as_watch(with_header(by_prefix, "last-event-id", "12")).start_revision ==
        Revision{13});
  CHECK(watch_rejection("/v1/watch?start_revision=0").find("1 or more") != std::string::npos);
  CHECK(watch_rejection("/v1/watch?key=a&prefix=b").find("watch either one key") !=
        std::string::npos);
  CHECK(watch_rejection("/v1/watch?progress_interval=1h").find("from 100ms to 1m") !=
        std::string::npos);
}

TEST_CASE("the changes of a revision form one server-sent event or one NDJSON line") {
  const std::string revision7 =
      R"({"revision":7,"changes":[{"key":"a","value":"x",)"
      R"("mod_revision":7,"create_revision":3,"version":2,)"
      R"("prev_kv":{"key":"a","value":"w","mod_revision":3,"create_revision":3,"version":1}},)"
      R"({"key":"b","deleted":true}]})";
  const std::string revision8 = R"({"revision":8,"changes":[{"key":"c","value_base64":"/w==",)"
                                R"("mod_revision":8,"create_revision":8,)"
                                R"("version":1}]})";
  CHECK(render_watch_events({.ndjson = true}, sample_batch, {9}) ==
        revision7 + "\n" + revision8 + "\n");
  CHECK(render_watch_events({}, sample_batch, {9}) ==
        "id: 7\ndata: " + revision7 + "\n\n" + "id: 8\ndata: " + revision8 + "\n\n");
  CHECK(render_watch_events({.ndjson = true}, {{}, {10}}, {9}) == "{\"revision\":9}\n");
  CHECK(render_watch_events({}, {{}, {10}}, {9}) == "id: 9\n\n");
  // A watch that starts at a future revision.
  CHECK(render_watch_events({}, {{}, {1000}}, {9}) == "id: 9\n\n");
}

TEST_CASE("a watch response has the matching content type, and errors use the stream's format") {
  const http::Request ndjson_request =
      with_header(make_request("GET", "/v1/watch"), "accept", "application/x-ndjson");
  const replica::ClientResponse client_response{.id = {1},
                                                .body = kv::WatchResponse{sample_batch},
                                                .term = {2},
                                                .applied_index = {42},
                                                .leader = {},
                                                .revisions = {{9}}};
  const http::Response response =
      render_response(parse_call(ndjson_request).route, client_response, {});
  CHECK(header_value(response, "Content-Type") == "application/x-ndjson");
  CHECK(header_value(response, "X-Graftd-Revision") == "9");
  CHECK(header_value(render_response(
                         parse_call(make_request("GET", "/v1/watch")).route, client_response, {}),
                     "Content-Type") == "text/event-stream");
  const http::Response error = http::json_error(410, "compacted", "forgotten");
  CHECK(render_watch_error({.ndjson = true}, error) ==
        "{\"error\":{\"code\":\"compacted\",\"message\":\"forgotten\",\"retryable\":false}}\n");
  CHECK(render_watch_error({}, error).starts_with("event: error\ndata: {\"error\":"));
}
