#pragma once

#include "cmd/node/options/options.hpp"
#include "cmd/node/serving/callbacks.hpp"
#include "cmd/node/serving/document_queue.hpp"
#include "cmd/node/serving/node_description.hpp"
#include "cmd/node/serving/stream_routes.hpp"
#include "net/auth/auth_context.hpp"
#include "net/etcd/service_context.hpp"
#include "net/http/server.hpp"
#include "net/loop/mailbox.hpp"
#include "net/rest/probes.hpp"
#include "net/rest/routes.hpp"

#include <memory>
#include <string_view>

namespace graftd::node {

// Authenticates HTTP requests and dispatches them: the native API and etcd's JSON gateway to the
// replica, and /chaos to fault injection. Each thread that serves connections has its own router.
// Use it only on that thread, where its callbacks must also deliver their responses. It must
// outlive the requests that it handles.
class HttpRouter {
 public:
  // Creates the router for one thread. `mailbox` is a queue through which other threads post tasks,
  // and must run them on this router's thread. `auth_service` and `mailbox` must outlive this
  // object.
  HttpRouter(const Options& options,
             HttpCallbacks callbacks,
             auth::AuthService& auth_service,
             net::Mailbox& mailbox);
  HttpRouter(const HttpRouter&) = delete;
  HttpRouter& operator=(const HttpRouter&) = delete;

  // Authenticates the client of `request`, whose body has not been read, and checks the permission
  // that the route requires. Implements http::Authenticator.
  void authenticate(const http::Request& request, const http::Admission& admission);
  // Parses and executes `request`, which authenticate() has accepted. Calls `respond` with the
  // result or an error response, possibly before returning.
  void handle(http::Request&& request, http::Responder&& respond);

  // Handles a request to a metrics listener: serves the metrics and probes without credentials, and
  // responds to other paths with 404.
  void handle_monitoring(http::Request&& request, http::Responder&& respond);

  // Returns the context shared by the etcd-compatible services (gRPC and JSON gateway) on this
  // thread.
  const std::shared_ptr<etcd::ServiceContext>& etcd() const { return etcd_; }

  // Returns the authorizer for the requests on this router's thread.
  auth::Authorizer& authorizer() { return authorizer_; }

 private:
  using AuthContextPtr = std::shared_ptr<auth::AuthContext>;

  AuthContextPtr make_auth_context(const http::Request& request, auth::RequiredPermission required);
  void handle_chaos_request(http::Request&& request, http::Responder&& respond);
  void handle_api_request(const AuthContextPtr& auth_context,
                          http::Request&& request,
                          http::Responder&& respond,
                          bool is_monitoring = false);
  void send_to_replica(const AuthContextPtr& auth_context,
                       rest::Call&& call,
                       const std::shared_ptr<net::RequestMeter>& meter,
                       auth::RequestOrigin&& origin,
                       Instant now,
                       http::Responder&& respond);

  HttpCallbacks callbacks_;
  rest::Limits limits_;
  bool serves_json_apis_;
  std::string_view chaos_setting_;  // The name of Setting::chaos.
  NodeDescription node_;
  rest::Prober prober_;
  auth::Authorizer authorizer_;
  std::shared_ptr<etcd::ServiceContext> etcd_;
  DocumentQueue documents_{callbacks_, authorizer_, node_.info()};
  StreamRoutes streams_{callbacks_, authorizer_, *etcd_, node_.info()};
};

}  // namespace graftd::node
