#include "cmd/node/serving/client_server.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/node/monitoring/request_log.hpp"
#include "cmd/node/serving/client_settings.hpp"
#include "cmd/node/serving/client_worker.hpp"
#include "core/base/ensure.hpp"
#include "net/etcd/methods.hpp"
#include "net/loop/clock.hpp"
#include "net/service/overload.hpp"

#include <boost/asio/io_context.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::node {

namespace asio = boost::asio;

namespace {

std::shared_ptr<net::ClientBudget> make_client_budget(const Options& options,
                                                      const auth::AuthService& auth_service) {
  net::ClientBudgetOptions budget = make_budget_options(options);
  budget.requires_credentials = [&auth_service,
                                 needs_certificate = options.requires_client_certificate()] {
    return needs_certificate || auth_service.requires_credentials();
  };
  budget.logger = logging::detail_logger(logging::Level::warn, "client limit reached");
  budget.activity = options.activity;
  budget.activity.log_slow = log_slow_request;
  if (options.access_log) {
    budget.activity.log_access = log_access;
  }
  return std::make_shared<net::ClientBudget>(std::move(budget));
}

// Adds `budget` to the server's settings. With TLS enabled, also makes the server identify clients
// by their certificates and write an audit record for each client that it rejects.
http::ServerOptions with_access_control(http::ServerOptions http,
                                        std::shared_ptr<net::ClientBudget> budget,
                                        auth::AuthService& auth_service) {
  http.budget = std::move(budget);
  if (auth_service.tls_mode() != auth::TlsMode::disabled) {
    http.on_client_certificate = [&auth_service](const net::PeerIdentity& certificate,
                                                 net::ClientAccount& account) {
      auth_service.identify(account, certificate);
    };
    http.on_rejected = [&auth_service](const http::RejectedClient& client) {
      auth_service.audit({.kind = auth::AuditKind::rejected_client,
                          .remote_address = client.remote,
                          .action = client.subject,
                          .denial_reason = client.reason},
                         net::instant_now());
    };
  }
  return http;
}

}  // namespace

ClientServer::ClientServer(asio::io_context& loop,
                           const Options& options,
                           ClientPorts& ports,
                           HttpCallbacks callbacks)
    : ports_(ports),
      callbacks_(std::move(callbacks)),
      auth_service_(make_access_policy(options), callbacks_.audit),
      budget_(make_client_budget(options, auth_service_)),
      requests_(loop),
      scheduler_(loop,
                 requests_,
                 service::lane_limits(options.replica),
                 {callbacks_.now,
                  callbacks_.estimate_response_bytes,
                  callbacks_.start_request,
                  callbacks_.longest_key_bytes}),
      server_pool_(
          loop,
          with_access_control(make_http_options(options), budget_, auth_service_),
          options.http_threads,
          [&](asio::io_context& worker_loop) { return add_worker(loop, worker_loop, options); }) {
  auth_service_.set_change_callback([this] {
    for (const auto& worker : workers_) {
      worker->mailbox().post(
          [&authorizer = worker->router().authorizer()] { authorizer.streams().reauthorize(); });
    }
  });
  server_pool_.set_authenticator([this](asio::io_context& worker_loop) {
    return [&router = worker_of(worker_loop).router()](const http::Request& request,
                                                       const http::Admission& admission) {
      router.authenticate(request, admission);
    };
  });
  auth_service_.set_tick_callback([this] {
    for (const auto& worker : workers_) {
      worker->mailbox().post(
          [&authorizer = worker->router().authorizer()] { authorizer.on_tick(); });
    }
  });
  server_pool_.on_http2([this](asio::io_context& worker_loop) {
    return std::bind_front(&ClientWorker::serve_grpc, &worker_of(worker_loop));
  });
  for (const net::ListeningSocket& socket : ports_.client) {
    server_pool_.share_listener(socket);
  }
  if (!options.metrics_listen.empty()) {
    listen_for_monitoring(loop, options);
  }
}

ClientServer::~ClientServer() { auth_service_.hash_queue().stop(); }

void ClientServer::listen_for_monitoring(asio::io_context& loop, const Options& options) {
  http::ServerOptions settings = make_http_options(options);
  settings.budget = std::make_shared<net::ClientBudget>(service::metrics_port_budget());
  if (options.http_threads > 0) {
    add_worker(loop, loop, options);
  }
  monitoring_server_.emplace(
      loop,
      std::move(settings),
      [&router = worker_of(loop).router()](http::Request&& request, http::Responder&& respond) {
        router.handle_monitoring(std::move(request), std::move(respond));
      });
  for (const net::ListeningSocket& socket : ports_.metrics) {
    monitoring_server_->share_listener(socket);
  }
}

http::Handler ClientServer::add_worker(asio::io_context& loop,
                                       asio::io_context& worker_loop,
                                       const Options& options) {
  ClientWorker& worker = *workers_.emplace_back(std::make_unique<ClientWorker>(
      worker_loop, ReplicaSide{loop, requests_, scheduler_, callbacks_}, options, auth_service_));
  return [&router = worker.router()](http::Request&& request, http::Responder&& respond) {
    router.handle(std::move(request), std::move(respond));
  };
}

ClientWorker& ClientServer::worker_of(const asio::io_context& worker_loop) {
  const auto worker = std::ranges::find_if(
      workers_, [&](const auto& candidate) { return candidate->runs_on(worker_loop); });
  ensure(worker != workers_.end(), "every server loop has a worker");
  return **worker;
}

std::vector<grpc::MethodStats> ClientServer::call_stats() const {
  std::vector<grpc::MethodStats> sums;
  for (const etcd::Method& method : etcd::all_methods()) {
    grpc::MethodStats& sum = sums.emplace_back();
    for (const auto& worker : workers_) {
      sum.add(*worker->router().etcd()->counters_of(method));
    }
  }
  return sums;
}

void ClientServer::publish(Service service) {
  const Service previous = callbacks_.member->service.exchange(service);
  for (const auto& worker : workers_) {
    worker->mailbox().post(
        [etcd = worker->router().etcd(), service] { etcd->on_service_change(service); });
  }
  if (service.connections() != previous.connections()) {
    server_pool_.set_grpc_policy(service.connections());
  }
}

void ClientServer::on_tick(Instant now, bool is_disturbed) {
  budget_->activity().on_tick(now, is_disturbed);
  for (const auto& worker : workers_) {
    worker->mailbox().post([etcd = worker->router().etcd(), budget = budget_] {
      etcd->watch_feed()->report_watches(budget->activity());
    });
  }
}

void ClientServer::release_ports() {
  ports_.client.clear();
  ports_.metrics.clear();
}

// The metrics listener stops last, so that its probes are answered while the calls finish.
void ClientServer::stop(Duration grace, std::function<void()> done) {
  constexpr Duration probe_grace = std::chrono::milliseconds(500);
  server_pool_.stop(grace, [this, probe_grace, done = std::move(done)] {
    if (monitoring_server_) {
      monitoring_server_->stop(probe_grace, done);
    } else {
      done();
    }
  });
}

}  // namespace graftd::node
