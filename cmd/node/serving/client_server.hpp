#pragma once

#include "cmd/node/options/options.hpp"
#include "cmd/node/serving/callbacks.hpp"
#include "cmd/node/serving/client_ports.hpp"
#include "net/auth/auth_service.hpp"
#include "net/clients/client_budget.hpp"
#include "net/grpc/call_stats.hpp"
#include "net/http/server.hpp"
#include "net/http/threads.hpp"
#include "net/loop/mailbox.hpp"
#include "net/service/request_scheduler.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

// The client port of a node: passes HTTP and gRPC requests to the replica and returns its
// responses.
//
// ClientServer owns what all threads share: the auth service, the budget and the scheduler. Each
// thread that serves connections has a ClientWorker (client_worker.hpp), whose HttpRouter
// (http_router.hpp) authenticates and dispatches the requests. The rest of the node is reached
// through HttpCallbacks (callbacks.hpp).

namespace boost::asio {
class io_context;
}

namespace graftd::node {

class ClientWorker;

// The node's client port, which serves HTTP and gRPC. Requests are parsed and responses are written
// on the -http-threads worker threads, or on the event loop if there are none. The replica is
// always called on the event loop. Call the methods of this class on the loop's thread.
class ClientServer {
 public:
  // Serves no requests until start(). `callbacks` must deliver their responses on `loop`, and
  // `ports` must outlive this object.
  ClientServer(boost::asio::io_context& loop,
               const Options& options,
               ClientPorts& ports,
               HttpCallbacks callbacks);
  // Stops the auth service's hashing thread before the server is destroyed.
  ~ClientServer();
  ClientServer(const ClientServer&) = delete;
  ClientServer& operator=(const ClientServer&) = delete;

  // Starts serving requests.
  void start() { server_pool_.start(); }

  // Returns the authentication state that all threads of this server share.
  auth::AuthService& auth_service() { return auth_service_; }

  // Returns the budget that all client connections of this node share.
  net::ClientBudget& budget() const { return *budget_; }

  // Returns what the clients have done recently.
  net::Activity& activity() const { return budget_->activity(); }

  // Updates activity(). Call it once a second; see net::Activity::on_tick().
  void on_tick(Instant now, bool is_disturbed);

  // Makes `service` known to all threads, and applies it to their connections and waiting calls.
  void publish(Service service);

  // Makes stop() close the ports, because the node will not run again.
  void release_ports();

  // Returns the connection and request statistics of all threads combined.
  http::ServerStats stats() const { return server_pool_.stats(); }

  // Returns the calls of the etcd API on all threads, in the order of etcd::all_methods().
  std::vector<grpc::MethodStats> call_stats() const;

  // Stops accepting connections and lets the requests in progress finish for at most `grace`. Then
  // closes the remaining connections and calls `done` on the loop.
  void stop(Duration grace, std::function<void()> done);

 private:
  http::Handler add_worker(boost::asio::io_context& loop,
                           boost::asio::io_context& worker_loop,
                           const Options& options);
  void listen_for_monitoring(boost::asio::io_context& loop, const Options& options);
  ClientWorker& worker_of(const boost::asio::io_context& worker_loop);

  ClientPorts& ports_;
  HttpCallbacks callbacks_;
  auth::AuthService auth_service_;
  const std::shared_ptr<net::ClientBudget> budget_;
  net::Mailbox requests_;
  service::RequestScheduler scheduler_;
  // One for each thread that serves connections.
  std::vector<std::unique_ptr<ClientWorker>> workers_;
  http::ServerPool server_pool_;
  std::optional<http::Server> monitoring_server_;  // For Options::metrics_listen; runs on the loop.
};

}  // namespace graftd::node
