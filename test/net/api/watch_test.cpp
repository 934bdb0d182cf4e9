#include "net/api/watch.hpp"

#include "net/api/responses.hpp"
#include "test/net/api/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

using namespace graftd;
using namespace graftd::test;

namespace {

WatchRequest watch_of(const HttpRequest& request) {
  return std::get<WatchRequest>(call_of(request).request.value());
}

std::string refusal_of_watch(const std::string& target) {
  auto read = read_api(request_of("GET", target), {});
  REQUIRE(std::holds_alternative<HttpResponse>(read));
  return std::get<HttpResponse>(read).body;
}

// Two keys in one revision, one in the next.
const KeyEvents told{{{"a", {7}, Versioned{"x", {7}, {{3}, 2}}, Versioned{"w", {3}, {{3}, 1}}},
                      {"b", {7}, std::nullopt, std::nullopt},
                      {"c", {8}, Versioned{"\xff", {8}, {{8}, 1}}, std::nullopt}},
                     {10}};

}  // namespace

TEST_CASE("what is watched, and from where on") {
  const WatchRequest all = watch_of(request_of("GET", "/v1/watch"));
  CHECK(all.keys == beginning_with(""));
  CHECK(all.from == Revision{});
  CHECK(all.at_once);
  CHECK(watch_of(request_of("GET", "/v1/watch?key=a%2Fb")).keys == only("a/b"));
  const HttpRequest some = request_of("GET", "/v1/watch?prefix=a/&start_revision=7&prev_kv");
  CHECK(watch_of(some).keys == beginning_with("a/"));
  CHECK(watch_of(some).from == Revision{7});
  CHECK(watch_of(some).with_before);
  // A browser that comes back asks for the same again.
  CHECK(watch_of(with(some, "last-event-id", "12")).from == Revision{13});
  CHECK(refusal_of_watch("/v1/watch?start_revision=0").find("1 or more") != std::string::npos);
  CHECK(refusal_of_watch("/v1/watch?key=a&prefix=b").find("watch either one key") !=
        std::string::npos);
  CHECK(refusal_of_watch("/v1/watch?progress_interval=1h").find("from 100ms to 1m") !=
        std::string::npos);
}

TEST_CASE("the changes of a revision come together, as events or as lines") {
  const std::string seven =
      R"({"revision":7,"changes":[{"key":"a","value":"x",)"
      R"("mod_revision":7,"create_revision":3,"version":2,)"
      R"("prev_kv":{"key":"a","value":"w","mod_revision":3,"create_revision":3,"version":1}},)"
      R"({"key":"b","deleted":true}]})";
  const std::string eight = R"({"revision":8,"changes":[{"key":"c","value_base64":"/w==",)"
                            R"("mod_revision":8,"create_revision":8,)"
                            R"("version":1}]})";
  CHECK(render_events({.lines = true}, told, {9}) == seven + "\n" + eight + "\n");
  CHECK(render_events({}, told, {9}) ==
        "id: 7\ndata: " + seven + "\n\n" + "id: 8\ndata: " + eight + "\n\n");
  CHECK(render_events({.lines = true}, {{}, {10}}, {9}) == "{\"revision\":9}\n");
  CHECK(render_events({}, {{}, {10}}, {9}) == "id: 9\n\n");
  CHECK(render_events({}, {{}, {1000}}, {9}) == "id: 9\n\n");  // from a future revision
}

TEST_CASE("the answer says what it is, and a stream why it ends") {
  const HttpRequest lines = with(request_of("GET", "/v1/watch"), "accept", "application/x-ndjson");
  const Answer answer{.id = {1},
                      .outcome = Watched{told},
                      .term = {2},
                      .applied = {42},
                      .leader = {},
                      .revisions = {{9}}};
  const HttpResponse response = render_answer(call_of(lines).topic, answer, {});
  CHECK(header_of(response, "Content-Type") == "application/x-ndjson");
  CHECK(header_of(response, "X-Graftd-Revision") == "9");
  CHECK(header_of(render_answer(call_of(request_of("GET", "/v1/watch")).topic, answer, {}),
                  "Content-Type") == "text/event-stream");
  const HttpResponse error = json_error(410, "compacted", "forgotten");
  CHECK(render_end({.lines = true}, error) ==
        "{\"error\":{\"code\":\"compacted\",\"message\":\"forgotten\",\"retryable\":false}}\n");
  CHECK(render_end({}, error).starts_with("event: error\ndata: {\"error\":"));
}
