#include "net/rest/responses.hpp"

#include "test/net/rest/fixture.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <utility>

// Tests how replica responses are rendered as HTTP responses.

using namespace graftd::rest;
using namespace graftd;
using namespace graftd::test;

namespace {

replica::ClientResponse make_client_response(kv::Response body) {
  return {.id = {1},
          .body = std::move(body),
          .term = {7},
          .applied_index = {42},
          .leader = NodeId{"node1"}};
}

const NodeInfo node_info = {.version = "0.1.0",
                            .uptime = std::chrono::seconds(90),
                            .limits = {{"request_bytes_max", 1024}},
                            .settings = {{"election-timeout", "500ms"}}};

http::Response render_with_node_info(const http::Request& request, kv::Response body) {
  return render_response(
      parse_call(request).route, make_client_response(std::move(body)), node_info);
}

}  // namespace

TEST_CASE("a write response has status 200, no body, and headers with the log index and term") {
  for (const http::Request& request :
       {make_request("POST", "/key", R"({"a":"b"})"), make_request("DELETE", "/key/a")}) {
    const http::Response response = render_with_node_info(request, kv::AppliedResponse{{40}});
    CHECK(response.status == 200);
    CHECK(response.body.empty());
    CHECK(header_value(response, "X-Graftd-Index") == "40");
    CHECK(header_value(response, "X-Graftd-Term") == "7");
    CHECK(header_value(response, "X-Graftd-Leader") == "node1");
  }
}

TEST_CASE("a read response is one line of JSON, as in the original Go demo") {
  const http::Response response =
      render_with_node_info(make_request("GET", "/key/user"), kv::GetResponse{"kj", {3}});
  CHECK(response.status == 200);
  CHECK(response.body == "{\"user\":\"kj\"}");
  CHECK(header_value(response, "Content-Type") == "application/json");
  CHECK(header_value(response, "X-Graftd-Index") == "42");
  const http::Response quoted =
      render_with_node_info(make_request("GET", "/key/%22%0A"), kv::GetResponse{"\\", {3}});
  CHECK(quoted.body == R"({"\"\n":"\\"})");
}

TEST_CASE("a key or value that JSON cannot hold is refused with the route that returns it") {
  const std::string streamed(100'000, '\x01');
  for (const auto& [name, value] : {std::pair<std::string, std::string>{"a", "x\xff\xfey"},
                                    {"a%2Fb%20c", "cut off \xe2\x82"},
                                    {"surrogate", "\xed\xa0\x80"},
                                    {"late", streamed + "\xff"},
                                    {"%FF", "text"}}) {
    const http::Response response =
        render_with_node_info(make_request("GET", "/key/" + name), kv::GetResponse{value, {3}});
    CHECK(response.status == 406);
    CHECK(error_json(response).at("code") == "not_utf8");
    CHECK(error_json(response).at("message").as_string().ends_with("GET /v1/kv/" + name));
  }
}

TEST_CASE("a missing key is 404 with the headers of a read") {
  const http::Response response =
      render_with_node_info(make_request("GET", "/key/a"), kv::NotFound{});
  CHECK(response.status == 404);
  CHECK(error_json(response).at("code") == "not_found");
  CHECK(header_value(response, "X-Graftd-Index") == "42");
}

TEST_CASE("each error has its HTTP status, its code and its retryable flag") {
  struct Row {
    kv::ErrorCode code;
    unsigned status;
    const char* text;
    bool retryable;
  };

  const Row rows[] = {
      {kv::ErrorCode::bad_request, 400, "bad_request", false},
      {kv::ErrorCode::not_found, 404, "not_found", false},
      {kv::ErrorCode::conflict, 409, "conflict", false},
      {kv::ErrorCode::busy, 429, "busy", true},
      {kv::ErrorCode::not_leader, 503, "not_leader", true},
      {kv::ErrorCode::no_quorum, 503, "no_quorum", true},
      {kv::ErrorCode::quorum_timeout, 503, "no_quorum", true},
      {kv::ErrorCode::unavailable, 503, "unavailable", true},
      {kv::ErrorCode::no_space, 503, "no_space", true},
  };
  const http::Request request = make_request("DELETE", "/key/a");
  for (const Row& row : rows) {
    CAPTURE(row.text);
    const http::Response response = render_with_node_info(request, kv::Error{row.code, "why"});
    CHECK(response.status == row.status);
    CHECK(error_json(response).at("code") == row.text);
    CHECK(error_json(response).at("message") == "why");
    CHECK(error_json(response).at("leader") == "node1");
    CHECK(error_json(response).at("retryable") == row.retryable);
    CHECK((header_value(response, "Retry-After") == "1") == (row.code == kv::ErrorCode::busy));
  }
  const http::Response unknown =
      render_with_node_info(request, kv::UnknownOutcome{"it may still commit"});
  CHECK(unknown.status == 504);
  CHECK(error_json(unknown).at("code") == "outcome_unknown");
  CHECK(error_json(unknown).at("retryable") == false);
}

TEST_CASE("a response names no leader when none is known") {
  replica::ClientResponse client_response =
      make_client_response(kv::Error{kv::ErrorCode::no_quorum, "why"});
  client_response.leader.reset();
  const http::Response response =
      render_response(parse_call(make_request("GET", "/key/a")).route, client_response, node_info);
  CHECK(header_value(response, "X-Graftd-Leader") == "(none)");
  CHECK_FALSE(error_json(response).as_object().contains("leader"));
}

TEST_CASE("the status response includes the Raft state, limits, version and settings") {
  kv::StatusResponse report{
      .cluster = {"01J"}, .id = {"node0"}, .storage_id = {255}, .role = RaftRole::pre_candidate};
  report.term = {7};
  report.commit_index = {40};
  report.applied_index = {39};
  report.last_index = {41};
  report.log_bytes = 1234;
  report.keys = 5;
  report.rejected_messages = 3;
  const auto status =
      boost::json::parse(render_with_node_info(make_request("GET", "/v1/status"), report).body)
          .as_object();
  CHECK(status.at("id") == "node0");
  CHECK(status.at("cluster") == "01J");
  CHECK(status.at("storage_id") == "00000000000000ff");
  CHECK(status.at("role") == "pre-candidate");
  CHECK(status.at("term") == 7);
  CHECK(status.at("leader").is_null());
  CHECK(status.at("leader_contact_ms").is_null());
  CHECK(status.at("commit_index") == 40);
  CHECK(status.at("applied_index") == 39);
  CHECK(status.at("last_index") == 41);
  CHECK(status.at("snapshot_index") == 0);
  CHECK(status.at("log_bytes") == 1234);
  CHECK(status.at("keys") == 5);
  CHECK(status.at("refused_messages") == 3);
  CHECK(status.at("limits").at("request_bytes_max") == 1024);
  CHECK(status.at("version") == "0.1.0");
  CHECK(status.at("uptime_s") == 90);
  CHECK(status.at("settings").at("election-timeout") == "500ms");
  CHECK(status.at("log_hash").as_string().size() == 16);
}

TEST_CASE("the members response includes role, match index, lag and last contact") {
  kv::MembersResponse report;
  report.members.push_back({.id = {"node0"},
                            .member = {.role = MemberRole::voter,
                                       .raft_address = "a:12000",
                                       .http_address = "a:11000",
                                       .storage_id = {1}},
                            .is_leader = true,
                            .reachable = true,
                            .match_index = {41},
                            .lag = 0,
                            .last_contact_us = 1000});
  report.members.push_back({.id = {"node1"}, .member = {.role = MemberRole::learner}, .lag = 41});
  const auto members =
      boost::json::parse(render_with_node_info(make_request("GET", "/v1/members"), report).body)
          .at("members");
  REQUIRE(members.as_array().size() == 2);
  const auto& first = members.as_array()[0];
  CHECK(first.at("id") == "node0");
  CHECK(first.at("role") == "voter");
  CHECK(first.at("is_leader") == true);
  CHECK(first.at("reachable") == true);
  CHECK(first.at("raft_address") == "a:12000");
  CHECK(first.at("http_address") == "a:11000");
  CHECK(first.at("match") == 41);
  CHECK(first.at("last_contact_us") == 1000);
  const auto& second = members.as_array()[1];
  CHECK(second.at("role") == "learner");
  CHECK(second.at("lag") == 41);
  CHECK(second.at("last_contact_us").is_null());
}

TEST_CASE("/v1/leader returns the leader, or 503 if none is known") {
  kv::StatusResponse report;
  const http::Request request = make_request("GET", "/v1/leader");
  CHECK(render_with_node_info(request, report).status == 503);
  report.leader = NodeId{"node2"};
  report.leader_http_address = "c:11000";
  report.term = {3};
  const http::Response response = render_with_node_info(request, report);
  CHECK(response.status == 200);
  CHECK(response.body == R"({"id":"node2","http_address":"c:11000","term":3})"
                         "\n");
}

TEST_CASE("/version needs no replica") {
  CHECK(render_local(parse_call(make_request("GET", "/version")).route, node_info).body ==
        R"({"version":"0.1.0","etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0",)"
        R"("raft_address":""})"
        "\n");
}

TEST_CASE("a raw read returns the value's bytes unchanged") {
  const std::string bytes("\0\xff\r\n", 4);
  const http::Response found =
      render_with_node_info(make_request("GET", "/v1/kv/a"), kv::GetResponse{bytes, {9}});
  CHECK(found.body == bytes);
  CHECK(header_value(found, "Content-Type") == "application/octet-stream");
  CHECK(header_value(found, "X-Graftd-Revision") == "9");
}
