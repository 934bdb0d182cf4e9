#include "net/etcd/health.hpp"

#include <utility>

namespace graftd::etcd {

namespace {

class HealthWatchHandler final : public StreamHandler<HealthCheckRequest, HealthCheckResponse> {
  void on_request(const HealthCheckRequest& request) override {
    if (has_responded_) {
      return;  // The method has one request; any others are ignored.
    }
    has_responded_ = true;
    HealthCheckResponse response;
    response.set_status(request.service().empty() ? HealthCheckResponse::SERVING
                                                  : HealthCheckResponse::SERVICE_UNKNOWN);
    send(response);
  }

  void on_requests_done() override {
    if (!has_responded_) {
      finish({grpc::StatusCode::invalid_argument, "the request has no message"});
    }
  }

  bool is_endless() const override { return true; }

  bool has_responded_ = false;
};

}  // namespace

void handle_health_check(ServiceContext& /*context*/,
                         const HealthCheckRequest& request,
                         const Responder<HealthCheckResponse>& respond) {
  if (!request.service().empty()) {
    return respond(grpc::Status{grpc::StatusCode::not_found, "unknown service"});
  }
  HealthCheckResponse response;
  response.set_status(HealthCheckResponse::SERVING);
  respond(std::move(response));
}

std::shared_ptr<Handler> make_health_watch_handler() {
  return std::make_shared<HealthWatchHandler>();
}

}  // namespace graftd::etcd
