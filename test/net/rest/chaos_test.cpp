#include "net/rest/chaos.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <string>

// Tests the /chaos HTTP API, which injects faults into the links between peers.

namespace graftd::rest {
namespace {

using namespace std::chrono_literals;

constexpr Instant start{};

struct ChaosFixture {
  http::Response call(const std::string& method, const std::string& path, std::string body = "") {
    http::Request request;
    request.method = method;
    request.path = path;
    request.body = std::move(body);
    return handle_chaos(request, faults, clients, now);
  }

  peers::LinkFaults faults;
  graftd::faults::ClientFaults clients{{"node0"}};
  Instant now = start;
};

// Returns the message with which parse_link_fault() rejects `text`, or "" if `text` is valid.
std::string parse_error(std::string_view text) {
  const auto parsed = parse_link_fault(text);
  return parsed ? "" : parsed.error().message;
}

}  // namespace

TEST_CASE("every field of a link fault is parsed") {
  const auto parsed = parse_link_fault(
      R"({"peer":"node1","direction":"out","rpc":"append","delay_ns":100000000,"jitter_ns":1e7,
          "drop":0.1,"duplicate":0.01,"reorder":0.05,"mode":"drop","ttl_ns":30000000000,
          "seed":18446744073709551615})");
  REQUIRE(parsed.has_value());
  CHECK(parsed.value() == peers::LinkFault{.peer = {"node1"},
                                           .direction = peers::LinkDirection::out,
                                           .rpc = peers::RpcFilter::append,
                                           .partition = false,
                                           .drop = 0.1,
                                           .duplicate = 0.01,
                                           .reorder = 0.05,
                                           .delay = 100ms,
                                           .jitter = 10ms,
                                           .ttl = 30s,
                                           .seed = 18446744073709551615U});
}

TEST_CASE("a partition can be specified in three ways") {
  for (const std::string_view fields : {R"("cut":true)", R"("mode":"drop")", R"("drop":1)"}) {
    const auto parsed = parse_link_fault(R"({"peer":"*",)" + std::string(fields) + "}");
    REQUIRE(parsed.has_value());
    CHECK(peers::fault_kind(parsed.value()) == "partition");
    CHECK(parsed.value().direction == peers::LinkDirection::both);
  }
}

TEST_CASE("a fault without a seed gets a deterministic nonzero seed") {
  const auto first = parse_link_fault(R"({"peer":"a","drop":0.5})");
  const auto second = parse_link_fault(R"({"peer":"a","drop":0.5})");
  CHECK(first.value() == second.value());
  CHECK(first.value().seed != 0);
}

TEST_CASE("an invalid link fault is rejected with a descriptive message") {
  CHECK(parse_error("").find("JSON object") != std::string::npos);
  CHECK(parse_error("[1]").find("JSON object") != std::string::npos);
  CHECK(parse_error(R"({"drop":1})") ==
        "\"peer\" is missing; set it to a node ID, or \"*\" for all peers");
  CHECK(parse_error(R"({"peer":"a"})") ==
        "the fault has no effect; set cut, drop, duplicate or delay_ns");
  CHECK(parse_error(R"({"peer":"a","drop":5})") ==
        "\"drop\" must be a fraction from 0 to 1; write 5 % as 0.05");
  CHECK(parse_error(R"({"peer":"a","drop":"5%"})") == "\"drop\" must be a number");
  CHECK(parse_error(R"({"peer":"a","cut":1})") == "\"cut\" must be true or false");
  CHECK(parse_error(R"({"peer":7,"cut":true})") == "\"peer\" must be a string");
  CHECK(parse_error(R"({"peer":"a","cut":true,"direction":"up"})") ==
        "\"direction\" must be out, in or both");
  CHECK(parse_error(R"({"peer":"a","cut":true,"rpc":"x"})") ==
        "\"rpc\" must be append, vote or any");
  CHECK(parse_error(R"({"peer":"a","delay_ns":-1})") ==
        "\"delay_ns\" must be from 0 to 600 seconds, in nanoseconds");
  CHECK(parse_error(R"({"peer":"a","delay_ns":1e300})") != "");
  CHECK(parse_error(R"({"peer":"a","cut":true,"ttl_ns":0})") != "");
  CHECK(parse_error(R"({"peer":"a","cut":true,"seed":-1})") != "");
  CHECK(parse_error(R"({"peer":"a","drop":0.5,"reorder":0.5})") != "");
  CHECK(parse_error(R"({"peer":"a","cut":true,"mode":"reset"})") != "");
  CHECK(parse_error(R"({"peer":"a","rate_bps":1})") ==
        "\"rate_bps\" needs a kernel backend; use graftd chaos rate with --backend tc");
  CHECK(parse_error(R"({"peer":"a","cut":true,"dorp":1})") == "a link fault has no field \"dorp\"");
}

TEST_CASE("faults are created, replaced, listed and removed over HTTP") {
  ChaosFixture api;
  CHECK(api.call("GET", "/chaos").body == "{\"faults\":[],\"client_faults\":[]}\n");
  CHECK(api.call("PUT", "/chaos/links/a", R"({"peer":"n","cut":true,"ttl_ns":2e9})").status == 200);
  CHECK(api.call("PUT", "/chaos/links/b", R"({"peer":"n","drop":0.5})").status == 200);
  CHECK(api.call("PUT", "/chaos/links/b", R"({"peer":"n","drop":0.6})").status == 200);
  api.faults.evaluate(peers::LinkDirection::in, {"n"}, raft::AppendRequest{});
  api.now += 500ms;
  const auto listed = boost::json::parse(api.call("GET", "/chaos").body).at("faults").as_array();
  REQUIRE(listed.size() == 2);
  CHECK(listed[0].at("id") == "a");
  CHECK(listed[0].at("kind") == "partition");
  CHECK(listed[0].at("ttl_ns").as_int64() == 1500000000);
  CHECK(listed[0].at("counts").at("dropped").as_int64() == 1);
  CHECK(listed[1].at("drop").as_double() == 0.6);
  CHECK(api.call("DELETE", "/chaos/links/b").status == 200);
  CHECK(api.call("DELETE", "/chaos/links/b").status == 404);
  CHECK(api.call("DELETE", "/chaos").body == "{\"removed\":1}\n");
  CHECK(api.faults.empty());
}

TEST_CASE("the chaos API rejects invalid requests and faults beyond the limit") {
  ChaosFixture api;
  CHECK(api.call("PUT", "/chaos/links/a", "{").status == 400);
  CHECK(api.call("PUT", "/chaos/links/a%20b", R"({"peer":"n","cut":true})").status == 400);
  CHECK(api.call("PUT", "/chaos/links/", R"({"peer":"n","cut":true})").status == 400);
  CHECK(api.call("POST", "/chaos").status == 405);
  CHECK(api.call("POST", "/chaos").body.find("method_not_allowed") != std::string::npos);
  CHECK(api.call("GET", "/chaos/links/a").status == 405);
  CHECK(api.faults.empty());
  for (std::size_t i = 0; i < peers::LinkFaults::faults_max; ++i) {
    api.faults.put(std::to_string(i), {.peer = {"n"}, .partition = true}, start);
  }
  CHECK(api.call("PUT", "/chaos/links/more", R"({"peer":"n","cut":true})").status == 429);
  CHECK(api.call("GET", "/chaos/others").status == 404);
}

TEST_CASE("is_chaos_path matches only /chaos and the paths below it") {
  CHECK(is_chaos_path("/chaos"));
  CHECK(is_chaos_path("/chaos/links/a"));
  CHECK(is_chaos_path("/chaos/others"));
  CHECK_FALSE(is_chaos_path("/chaotic"));
  CHECK_FALSE(is_chaos_path("/key/chaos/"));
}

TEST_CASE_FIXTURE(ChaosFixture, "a fault toward clients is added, listed and removed") {
  const std::string listed =
      R"({"id":"a","fault":"late","seed":7,"ttl_ns":2000000000,"counts":{"seen":0,"hit":0}})";
  const std::string body = R"({"fault":"late","seed":7,"ttl_ns":2e9})";
  CHECK(call("PUT", "/chaos/clients/a", body).body.contains(listed));
  CHECK(call("GET", "/chaos").body.contains(R"("client_faults":[)" + listed));
  CHECK(call("DELETE", "/chaos/links/a").status == 404);
  CHECK(call("DELETE", "/chaos/clients/a").status == 200);
  CHECK(call("DELETE", "/chaos/clients/a").status == 404);
  call("PUT", "/chaos/clients/a", body);
  CHECK(call("DELETE", "/chaos").body.contains(R"("removed":1)"));
  CHECK(clients.all().empty());
}

TEST_CASE_FIXTURE(ChaosFixture, "an invalid fault toward clients is refused") {
  for (const char* body : {"",
                           "{}",
                           R"({"fault":"stale"})",
                           R"({"fault":"lose","rate":0.1})",
                           R"({"fault":"lose","seed":-1})",
                           R"({"fault":"lose","ttl_ns":0})"}) {
    CHECK(call("PUT", "/chaos/clients/a", body).status == 400);
  }
  CHECK(clients.all().empty());
}

}  // namespace graftd::rest
