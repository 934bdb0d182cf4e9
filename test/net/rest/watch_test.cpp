#include "net/rest/watch.hpp"

#include "net/rest/responses.hpp"
#include "test/net/rest/fixture.hpp"
#include "test/net/service/watch_fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

// Tests the /v1/watch route: its parameters, and its output as server-sent events or NDJSON.

using namespace graftd::rest;
using namespace graftd;
using namespace graftd::test;

namespace {

kv::WatchRequest parse_as_watch(const http::Request& request) {
  return std::get<kv::WatchRequest>(parse_call(request).request.value());
}

std::string watch_rejection(const std::string& target) {
  return expect_rejection(make_request("GET", target)).body;
}

// A client that reads a watch of all keys from `start_revision` on.
struct NativeWatcher {
  NativeWatcher(WatchNode& watched, const ResponseFormat& format, Revision start_revision)
      : node(watched), stream(std::make_shared<WatchStream>(node.feed, node.connect(), format)) {
    REQUIRE(stream->try_start({.range = {}, .start_revision = start_revision, .prev_kv = true},
                              node.anonymous_client(),
                              node.state()));
  }

  // Returns the text of the next chunk, which must be available.
  std::string read() {
    chunk = {};
    stream->next_chunk([this](http::Chunk next) { chunk = std::move(next); });
    node.run_pending();
    return chunk.bytes + chunk.parts.join();
  }

  WatchNode& node;
  std::shared_ptr<WatchStream> stream;
  http::Chunk chunk;
};

}  // namespace

TEST_CASE("a watch request is parsed into a key range and a start revision") {
  const kv::WatchRequest all = parse_as_watch(make_request("GET", "/v1/watch"));
  CHECK(all.range == kv::prefix_range(""));
  CHECK(all.start_revision == Revision{});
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
  WatchNode node;
  node.put("a", "w");
  node.execute(kv::PutRequest{{{"a", "x"}, {"c", "\xff"}}});
  node.execute(kv::DeleteRequest{"a"});
  const std::string revision3 =
      R"({"revision":3,"changes":[{"key":"a","value":"x",)"
      R"("mod_revision":3,"create_revision":2,"version":2,)"
      R"("prev_kv":{"key":"a","value":"w","mod_revision":2,"create_revision":2,"version":1}},)"
      R"({"key":"c","value_base64":"/w==","mod_revision":3,"create_revision":3,"version":1}]})";
  const std::string revision4 =
      R"({"revision":4,"changes":[{"key":"a","deleted":true,)"
      R"("prev_kv":{"key":"a","value":"x","mod_revision":3,"create_revision":2,"version":2}}]})";
  NativeWatcher ndjson(node, {.ndjson = true}, {3});
  NativeWatcher sse(node, {}, {3});
  CHECK(ndjson.read() == revision3 + "\n" + revision4 + "\n");
  CHECK(sse.read() == "id: 3\ndata: " + revision3 + "\n\nid: 4\ndata: " + revision4 + "\n\n");
  CHECK(ndjson.chunk.parts.shared.at(1) == sse.chunk.parts.shared.at(1));  // Encoded once.
  CHECK(NativeWatcher(node, {.ndjson = true}, {}).read() == "{\"revision\":4}\n");
  CHECK(NativeWatcher(node, {}, {}).read() == "id: 4\n\n");
  CHECK(NativeWatcher(node, {}, {1000}).read() == "id: 4\n\n");
}

TEST_CASE("a large revision is sent in several chunks") {
  WatchNode node;
  const std::string value(600'000, 'x');
  node.execute(kv::PutRequest{{{"a", value}, {"b", value}, {"c", value}}});
  NativeWatcher watcher(node, {.ndjson = true}, {2});
  CHECK_FALSE(watcher.read().ends_with("\n"));
  const std::string rest = watcher.read();
  CHECK(rest.starts_with(R"(,{"key":"c")"));
  CHECK(rest.ends_with("}]}\n"));
}

TEST_CASE("an idle watch ends when its member has lost the leader") {
  WatchNode node;
  NativeWatcher watcher(node, {.ndjson = true}, {});
  node.leader_contact = LeaderContact::lost;
  CHECK(watcher.read().find("no leader") != std::string::npos);
  CHECK(watcher.chunk.last);
}

TEST_CASE("a watch response has the matching content type, and errors use the stream's format") {
  const http::Request ndjson_request =
      with_header(make_request("GET", "/v1/watch"), "accept", "application/x-ndjson");
  const replica::ClientResponse client_response{.id = {1},
                                                .body = kv::WatchResponse{},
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
