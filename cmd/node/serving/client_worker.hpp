#pragma once

#include "cmd/node/options/options.hpp"
#include "cmd/node/serving/callbacks.hpp"
#include "cmd/node/serving/http_router.hpp"
#include "net/auth/auth_service.hpp"
#include "net/http/protocol_upgrade.hpp"
#include "net/loop/mailbox.hpp"
#include "net/service/request_scheduler.hpp"

#include <memory>
#include <string>

namespace boost::asio {
class io_context;
}

namespace graftd::node {

// The parts of the client port that belong to the replica's thread.
struct ReplicaSide {
  boost::asio::io_context& loop;
  net::Mailbox& mailbox;  // Runs tasks on `loop`.
  service::RequestScheduler& scheduler;
  const HttpCallbacks& callbacks;
};

// The state of one thread that serves client connections. It carries the requests of its HttpRouter
// to the replica's thread, and the responses back. The two threads may be the same.
class ClientWorker {
 public:
  // Creates the worker for the thread that runs `loop`. `loop`, `auth_service` and what `replica`
  // refers to must outlive this object.
  ClientWorker(boost::asio::io_context& loop,
               const ReplicaSide& replica,
               const Options& options,
               auth::AuthService& auth_service);
  ClientWorker(const ClientWorker&) = delete;
  ClientWorker& operator=(const ClientWorker&) = delete;

  // Returns true if this worker belongs to the thread that runs `loop`.
  bool runs_on(const boost::asio::io_context& loop) const { return &loop == &loop_; }

  // Returns the queue through which other threads run tasks on this worker's thread.
  net::Mailbox& mailbox() { return mailbox_; }

  HttpRouter& router() { return router_; }

  // Serves the gRPC calls of an HTTP/2 connection, which share the router's etcd context. Call it
  // on this worker's thread.
  std::shared_ptr<http::UpgradedConnection> serve_grpc(http::ConnectionHandoff connection);

 private:
  HttpCallbacks make_router_callbacks();
  // Returns a responder for the replica's thread, which calls `respond` on this worker's thread.
  http::Responder forward_response(http::Responder respond);

  boost::asio::io_context& loop_;
  const ReplicaSide replica_;
  const std::string size_advice_;  // For a request that is too large.
  net::Mailbox mailbox_;
  net::Outbox requests_;
  net::Outbox responses_;  // Belongs to the replica's thread.
  HttpRouter router_;
};

}  // namespace graftd::node
