#include "net/etcd/health.hpp"

#include "net/etcd/methods.hpp"
#include "test/net/etcd/node.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <variant>
#include <vector>

// Tests the gRPC health service.

namespace graftd::test {

TEST_CASE("Health/Watch sends the status, and then each change") {
  using etcd::HealthCheckResponse;
  for (const char* service : {"", "unknown"}) {
    EtcdNode node;
    std::vector<grpc::Output> outputs;
    const auto call = etcd::Handler::open(
        *etcd::find_method("/grpc.health.v1.Health/Watch"),
        node.context(),
        {.credentials = {
             .account = std::make_shared<net::ClientBudget>()->open_account("127.0.0.1:1", {})}});
    etcd::HealthCheckRequest request;
    request.set_service(service);
    call->on_message(request.SerializeAsString());
    call->on_message(request.SerializeAsString());
    call->on_half_close();
    node.run_pending();
    for (int pulls = 0; pulls < 2; ++pulls) {
      call->pull([&](grpc::Output output) { outputs.push_back(std::move(output)); });
    }
    REQUIRE(outputs.size() == 1);
    HealthCheckResponse response;
    REQUIRE(response.ParseFromString(std::get<std::string>(outputs.front())));
    CHECK(response.status() == (request.service().empty() ? HealthCheckResponse::SERVING
                                                          : HealthCheckResponse::SERVICE_UNKNOWN));

    node.context()->on_service_change({ServiceState::no_leader});
    CHECK(outputs.size() == 1);
    node.context()->on_service_change({ServiceState::blocked});
    REQUIRE(response.ParseFromString(std::get<std::string>(outputs.back())));
    CHECK(response.status() == (request.service().empty() ? HealthCheckResponse::NOT_SERVING
                                                          : HealthCheckResponse::SERVICE_UNKNOWN));
  }
}

}  // namespace graftd::test
