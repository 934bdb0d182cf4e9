#include "cmd/node/serving/client_worker.hpp"

#include "cmd/cli/logging/log.hpp"
#include "net/etcd/grpc_calls.hpp"
#include "net/etcd/request_limits.hpp"
#include "net/grpc/connection.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>
#include <utility>

namespace graftd::node {

ClientWorker::ClientWorker(boost::asio::io_context& loop,
                           const ReplicaSide& replica,
                           const Options& options,
                           auth::AuthService& auth_service)
    : loop_(loop),
      replica_(replica),
      size_advice_(options.replica.limit_settings.request_bytes_max.advice(
          options.replica.request_bytes_max)),
      mailbox_(loop),
      requests_(loop, replica.mailbox),
      responses_(replica.loop, mailbox_),
      router_(options, make_router_callbacks(), auth_service, mailbox_) {}

std::shared_ptr<http::UpgradedConnection> ClientWorker::serve_grpc(
    http::ConnectionHandoff connection) {
  grpc::Limits limits;
  limits.message_bytes_max = etcd::message_bytes_max(router_.etcd()->options().request_bytes_max);
  limits.message_size_advice = size_advice_;
  limits.connection.logger = logging::detail_logger(logging::Level::warn, "gRPC server problem");
  return grpc::serve(std::move(connection), limits, etcd::make_call_factory(router_.etcd()));
}

// On the replica's own thread, requests and responses need no Outbox.
HttpCallbacks ClientWorker::make_router_callbacks() {
  const bool has_own_thread = !runs_on(replica_.loop);
  HttpCallbacks callbacks = replica_.callbacks;
  callbacks.call_at = [this](Instant time, std::function<void()> task) {
    const auto timer = std::make_shared<boost::asio::steady_timer>(
        loop_, std::chrono::steady_clock::time_point(time.time_since_epoch()));
    timer->async_wait(
        [timer, task = std::move(task)](boost::system::error_code /*error*/) { task(); });
  };
  callbacks.send_to_replica = [this, has_own_thread](kv::Request&& request,
                                                     Instant deadline,
                                                     auth::RequestOrigin&& origin,
                                                     auth::ResponseCallback&& done) {
    service::RequestScheduler::Call call{std::move(request),
                                         deadline,
                                         std::move(origin),
                                         std::move(done),
                                         has_own_thread ? &responses_ : nullptr};
    if (!has_own_thread) {
      return replica_.scheduler.schedule(std::move(call));
    }
    requests_.post(
        [this, call = std::move(call)]() mutable { replica_.scheduler.schedule(std::move(call)); });
  };
  if (!has_own_thread) {
    return callbacks;
  }
  if (callbacks.chaos) {
    callbacks.chaos = [this](http::Request request, http::Responder respond) {
      replica_.mailbox.post([this,
                             request = std::move(request),
                             post_response = forward_response(std::move(respond))] {
        replica_.callbacks.chaos(request, post_response);
      });
    };
  }
  callbacks.metrics = [this](http::Responder respond) {
    replica_.mailbox.post([this, post_response = forward_response(std::move(respond))] {
      replica_.callbacks.metrics(post_response);
    });
  };
  return callbacks;
}

http::Responder ClientWorker::forward_response(http::Responder respond) {
  return [this, respond = std::move(respond)](http::Response response) {
    responses_.post([respond, response = std::move(response)] { respond(response); });
  };
}

}  // namespace graftd::node
