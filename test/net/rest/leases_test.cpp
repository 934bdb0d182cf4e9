#include "net/rest/leases.hpp"

#include "net/rest/responses.hpp"
#include "test/net/rest/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

// Tests the lease routes of the HTTP API.

using namespace graftd::rest;
using namespace graftd;
using namespace graftd::test;

namespace {

std::vector<kv::Operation> parse_operations(const http::Request& request) {
  const Call call = parse_call(request);
  return std::get<kv::TxnRequest>(call.request.value()).txn.then_ops;
}

bool is_rejected(const std::string& method, const std::string& target) {
  const auto parsed = parse_request(make_request(method, target), {});
  return !parsed && parsed.error().status == 400;
}

}  // namespace

TEST_CASE("lease requests are parsed, and invalid ones are rejected") {
  using std::chrono::seconds;
  const auto granted = parse_operations(make_request("POST", "/v1/leases?ttl=30s"));
  CHECK(std::get<kv::GrantLeaseOp>(granted.at(0)) == kv::GrantLeaseOp{{}, seconds(30)});
  const auto with_id = parse_operations(make_request("POST", "/v1/leases?ttl=1h&id=7"));
  CHECK(std::get<kv::GrantLeaseOp>(with_id.at(0)) == kv::GrantLeaseOp{{7}, seconds(3600)});
  CHECK(std::get<kv::RevokeLeaseOp>(parse_operations(make_request("DELETE", "/v1/leases/7")).at(0))
            .id == LeaseId{7});
  const Call renewal = parse_call(make_request("POST", "/v1/leases/7/keepalive"));
  CHECK(std::get<kv::KeepAliveRequest>(renewal.request.value()).leases == std::vector{LeaseId{7}});
  for (const char* target : {"/v1/leases",
                             "/v1/leases?ttl=1",
                             "/v1/leases?ttl=500ms",
                             "/v1/leases?ttl=5s&id=0",
                             "/v1/leases/7",
                             "/v1/leases/x/keepalive"}) {
    CHECK(is_rejected("POST", target));
  }
  CHECK(is_rejected("GET", "/v1/leases/x"));
}

TEST_CASE("a put attaches its key to an existing lease, or to a new one if it has a TTL") {
  const auto with_ttl = parse_operations(make_request("PUT", "/v1/kv/a?ttl=30s", "x"));
  REQUIRE(with_ttl.size() == 2);
  CHECK(std::get<kv::PutOp>(with_ttl[1]) == kv::PutOp{"a", "x", kv::lease_granted_in_txn});
  const auto attached = parse_operations(make_request("PUT", "/v1/kv/a?lease=7", "x"));
  CHECK(std::get<kv::PutOp>(attached.at(0)) == kv::PutOp{"a", "x", {7}});
  CHECK(is_rejected("PUT", "/v1/kv/a?lease=7&ttl=30s"));
  CHECK(is_rejected("PUT", "/v1/kv/a?ttl=0s"));
}

TEST_CASE("lease responses include the lease ID, the TTL and the attached keys") {
  const http::Request get_lease = make_request("GET", "/v1/leases/7");
  const kv::LeaseStatus lease{{7}, std::chrono::seconds(30), std::chrono::seconds(12), 1, {"a"}};
  CHECK(render_for(get_lease, kv::LeasesResponse{{lease}, {}}).body ==
        "{\"lease\":7,\"ttl_ms\":30000,\"left_ms\":12000,\"keys\":[{\"key\":\"a\"}]}\n");
  CHECK(render_for(make_request("GET", "/v1/leases"), kv::LeasesResponse{{lease}, {}}).body ==
        "{\"leases\":[{\"lease\":7,\"ttl_ms\":30000,\"left_ms\":12000,\"keys\":1}]}\n");
  CHECK(render_for(get_lease, kv::NotFound{}).status == 404);
  kv::TxnResponse txn_response{.index = {5}, .revision = {4}, .result = {}};
  txn_response.result.succeeded = true;
  txn_response.result.results.emplace_back(kv::GrantLeaseResult{{5}, std::chrono::seconds(30)});
  const http::Response granted =
      render_for(make_request("POST", "/v1/leases?ttl=30s"), txn_response);
  CHECK(granted.status == 201);
  CHECK(granted.body == "{\"lease\":5,\"ttl_ms\":30000}\n");
  txn_response.result.results.emplace_back();
  const http::Response put = render_for(make_request("PUT", "/v1/kv/a?ttl=30s", "x"), txn_response);
  CHECK(header_value(put, "X-Graftd-Lease") == "5");
  CHECK(header_value(put, "ETag") == "\"4\"");
}
