#include "net/api/leases.hpp"

#include "net/api/responses.hpp"
#include "test/net/api/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

using namespace graftd;
using namespace graftd::test;

namespace {

std::vector<Operation> operations_of(const HttpRequest& request) {
  const ApiCall call = call_of(request);
  return std::get<TransactionRequest>(call.request.value()).transaction.then;
}

bool is_refused(const std::string& method, const std::string& target) {
  const auto read = read_api(request_of(method, target), {});
  const auto* response = std::get_if<HttpResponse>(&read);
  return response != nullptr && response->status == 400;
}

}  // namespace

TEST_CASE("what is asked of leases") {
  using std::chrono::seconds;
  const auto granted = operations_of(request_of("POST", "/v1/leases?ttl=30s"));
  CHECK(std::get<GrantLease>(granted.at(0)) == GrantLease{{}, seconds(30)});
  const auto chosen = operations_of(request_of("POST", "/v1/leases?ttl=1h&id=7"));
  CHECK(std::get<GrantLease>(chosen.at(0)) == GrantLease{{7}, seconds(3600)});
  CHECK(std::get<EndLease>(operations_of(request_of("DELETE", "/v1/leases/7")).at(0)).id ==
        LeaseId{7});
  const ApiCall renewal = call_of(request_of("POST", "/v1/leases/7/keepalive"));
  CHECK(std::get<RenewRequest>(renewal.request.value()).lease == LeaseId{7});
  for (const char* wrong : {"/v1/leases",
                            "/v1/leases?ttl=1",
                            "/v1/leases?ttl=500ms",
                            "/v1/leases?ttl=5s&id=0",
                            "/v1/leases/7",
                            "/v1/leases/x/keepalive"}) {
    CHECK(is_refused("POST", wrong));
  }
  CHECK(is_refused("GET", "/v1/leases/x"));
}

TEST_CASE("a put ties its key to a lease, or to one that it makes") {
  const auto made = operations_of(request_of("PUT", "/v1/kv/a?ttl=30s", "x"));
  REQUIRE(made.size() == 2);
  CHECK(std::get<KeyValue>(made[1]) == KeyValue{"a", "x", lease_granted_here});
  const auto tied = operations_of(request_of("PUT", "/v1/kv/a?lease=7", "x"));
  CHECK(std::get<KeyValue>(tied.at(0)) == KeyValue{"a", "x", {7}});
  CHECK(is_refused("PUT", "/v1/kv/a?lease=7&ttl=30s"));
  CHECK(is_refused("PUT", "/v1/kv/a?ttl=0s"));
}

TEST_CASE("what is told of leases") {
  const HttpRequest one = request_of("GET", "/v1/leases/7");
  const LeaseReport lease{{7}, std::chrono::seconds(30), std::chrono::seconds(12), 1, {"a"}};
  CHECK(render(one, LeasesReport{{lease}, {}}).body ==
        "{\"lease\":7,\"ttl_ms\":30000,\"left_ms\":12000,\"keys\":[{\"key\":\"a\"}]}\n");
  CHECK(render(request_of("GET", "/v1/leases"), LeasesReport{{lease}, {}}).body ==
        "{\"leases\":[{\"lease\":7,\"ttl_ms\":30000,\"left_ms\":12000,\"keys\":1}]}\n");
  CHECK(render(one, Missing{}).status == 404);
  Decided decided{.index = {5}, .revision = {4}, .decision = {}};
  decided.decision.held = true;
  decided.decision.results.emplace_back(LeaseGranted{{5}, std::chrono::seconds(30)});
  const HttpResponse granted = render(request_of("POST", "/v1/leases?ttl=30s"), decided);
  CHECK(granted.status == 201);
  CHECK(granted.body == "{\"lease\":5,\"ttl_ms\":30000}\n");
  decided.decision.results.emplace_back();
  const HttpResponse put = render(request_of("PUT", "/v1/kv/a?ttl=30s", "x"), decided);
  CHECK(header_of(put, "X-Graftd-Lease") == "5");
  CHECK(header_of(put, "ETag") == "\"4\"");
}
