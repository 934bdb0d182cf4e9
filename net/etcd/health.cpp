#include "net/etcd/health.hpp"

#include <optional>
#include <utility>

namespace graftd::etcd {

namespace {

using ServingStatus = HealthCheckResponse::ServingStatus;

ServingStatus serving_status(Service service) {
  return service.is_serving() ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING;
}

class HealthWatchHandler final : public StreamHandler<HealthCheckRequest, HealthCheckResponse> {
  void on_request(const HealthCheckRequest& request) override {
    if (current_) {
      return;  // The method has one request; any others are ignored.
    }
    if (!request.service().empty()) {
      return update(HealthCheckResponse::SERVICE_UNKNOWN);
    }
    observer_ = std::make_shared<ServiceContext::ServiceObserver>(
        if_alive([this](Service service) { update(serving_status(service)); }));
    context().observe_service(observer_);
    update(serving_status(context().member_service()));
  }

  void update(ServingStatus status) {
    current_ = status;
    if (is_writable()) {
      on_writable();
    }
  }

  void on_writable() override {
    if (!current_ || current_ == sent_) {
      return;
    }
    sent_ = current_;
    HealthCheckResponse response;
    response.set_status(*current_);
    send(response);
  }

  void on_requests_done() override {
    if (!current_) {
      finish({grpc::StatusCode::invalid_argument, "the request has no message"});
    }
  }

  bool is_endless() const override { return true; }

  std::shared_ptr<ServiceContext::ServiceObserver> observer_;
  std::optional<ServingStatus> current_;  // Set once the request has arrived.
  std::optional<ServingStatus> sent_;
};

}  // namespace

void handle_health_check(ServiceContext& context,
                         const HealthCheckRequest& request,
                         const Responder<HealthCheckResponse>& respond) {
  if (!request.service().empty()) {
    return respond(std::unexpected(grpc::Status{grpc::StatusCode::not_found, "unknown service"}));
  }
  HealthCheckResponse response;
  response.set_status(serving_status(context.member_service()));
  respond(std::move(response));
}

std::shared_ptr<Handler> make_health_watch_handler() {
  return std::make_shared<HealthWatchHandler>();
}

}  // namespace graftd::etcd
