#pragma once

#include "cmd/node/options.hpp"
#include "cmd/node/request_stats.hpp"
#include "core/replica/effects.hpp"
#include "net/api/responses.hpp"
#include "net/api/routes.hpp"
#include "net/auth/auth_context.hpp"
#include "net/etcd/service_context.hpp"
#include "net/http/server.hpp"
#include "net/http/threads.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <memory_resource>
#include <string>
#include <vector>

namespace boost::asio {
class io_context;
}

namespace graftd::node {

// The requests that the replica has, and the way back of each answer. Ids are dense from 1.
class InFlightRequests {
 public:
  using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

  // That open() will give: the replica takes a request first, which is when its time begins.
  kv::RequestId next_id() const { return {last_id_ + 1}; }

  void add(RequestKind kind, Instant received_at, ResponseCallback done);
  void complete(const replica::ClientResponse& response);

  const RequestStats& stats() const { return stats_; }

 private:
  struct InFlight {
    ResponseCallback done;
    RequestKind kind;
    Instant received_at;
  };

  std::pmr::unsynchronized_pool_resource pool_;
  std::pmr::map<kv::RequestId, InFlight> requests_{&pool_};
  std::uint64_t last_id_ = 0;
  RequestStats stats_;
};

// Submits a request that the node makes on its own behalf, such as a leadership transfer.
using SubmitFunction =
    std::function<void(kv::Request, Instant deadline, InFlightRequests::ResponseCallback)>;

// What the HTTP side needs of the node.
struct HttpCallbacks {
  std::function<Instant()> now;
  // When the loop turned last; from any thread.
  std::function<Instant()> last_tick;
  // Asks the replica; the answer is rendered when it comes.
  std::function<void(
      kv::Request&&, Instant deadline, auth::RequestOrigin&&, InFlightRequests::ResponseCallback&&)>
      submit;
  // Obeys a request to /chaos. Empty: the node was started without -chaos.
  std::function<void(http::Request, http::Responder)> chaos;
  // Answers with the metrics of the node.
  std::function<void(http::Responder)> metrics;
  // From any thread.
  std::function<void(const auth::AuditRecord&)> audit{};
  // Whether the node is in contact with a leader; from any thread.
  std::function<replica::LeaderContact()> leader_contact = [] {
    return replica::LeaderContact::present;
  };
};

api::Limits make_api_limits(const Options& options);
http::ServerOptions make_http_options(const Options& options);

// Routes what comes in by HTTP: the API to the replica, /chaos to the link faults. Has to outlive
// the requests it was given. One thread has it, and the outlets answer on that thread.
class HttpRouter {
 public:
  // `own` leads to its thread.
  HttpRouter(const Options& options,
             HttpCallbacks callbacks,
             auth::AuthService& auth_service,
             http::Mailbox& mailbox);
  HttpRouter(const HttpRouter&) = delete;
  HttpRouter& operator=(const HttpRouter&) = delete;

  void handle(http::Request&& request, http::Responder&& respond);

  // For those who speak as etcd's clients do.
  const std::shared_ptr<etcd::ServiceContext>& etcd() const { return etcd_; }

  auth::Authorizer& authorizer() { return authorizer_; }

 private:
  // Null: a request for keys, while there is nothing to judge.
  using AuthContextPtr = std::shared_ptr<auth::AuthContext>;

  void handle_chaos_request(http::Request&& request, http::Responder&& respond);
  void handle_api_request(const AuthContextPtr& auth_context,
                          http::Request&& request,
                          http::Responder&& respond);
  void respond_to_watch(const AuthContextPtr& auth_context,
                        const api::RouteContext& route,
                        const kv::Request& request,
                        const replica::ClientResponse& result,
                        const http::Responder& respond);

  HttpCallbacks callbacks_;
  api::Limits limits_;
  api::NodeInfo node_info_;
  Instant started_at_;
  auth::Authorizer authorizer_;
  std::shared_ptr<etcd::ServiceContext> etcd_;
};

// The node's HTTP port. What is asked is read, and what is answered is written, on the threads that
// -http-threads says, or on the loop; the replica is asked and answers on the loop, whoever asks.
class ClientServer {
 public:
  // The outlets are called on the loop and answer there. Throws std::runtime_error when it cannot
  // listen.
  ClientServer(boost::asio::io_context& loop, const Options& options, HttpCallbacks callbacks);
  ~ClientServer();
  ClientServer(const ClientServer&) = delete;
  ClientServer& operator=(const ClientServer&) = delete;

  // From now on requests come.
  void start() { server_pool_.start(); }

  auth::AuthService& auth_service() { return auth_service_; }

  // Ends the streams whose clients require a leader. Called on the loop.
  void end_leader_bound_streams();

  http::ServerStats stats() const { return server_pool_.stats(); }

  // Lets requests under way finish for at most `grace`; then `done`, on the loop.
  void stop(Duration grace, std::function<void()> done) {
    server_pool_.stop(grace, std::move(done));
  }

 private:
  struct WorkerContext;

  http::Handler add_worker(boost::asio::io_context& loop,
                           boost::asio::io_context& worker_loop,
                           const Options& options);
  std::function<std::shared_ptr<http::UpgradedConnection>(http::ConnectionHandoff)>
  make_grpc_handler(boost::asio::io_context& worker_loop);
  HttpCallbacks make_cross_thread_callbacks(http::Mailbox& responses);

  HttpCallbacks callbacks_;
  auth::AuthService auth_service_;
  http::Mailbox requests_;
  std::vector<std::unique_ptr<WorkerContext>> workers_;  // one for each thread that has connections
  http::ServerPool server_pool_;
};

}  // namespace graftd::node
