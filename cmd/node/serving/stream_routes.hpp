#pragma once

#include "cmd/node/serving/callbacks.hpp"
#include "net/auth/auth_context.hpp"
#include "net/etcd/service_context.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"

#include <memory>

namespace graftd::node {

// Serves the routes of the HTTP API whose responses may take long: events, backups and watches. Use
// it only on its HttpRouter's thread. It must outlive the requests that it handles.
class StreamRoutes {
 public:
  // All arguments must outlive this object.
  StreamRoutes(const HttpCallbacks& callbacks,
               auth::Authorizer& authorizer,
               const etcd::ServiceContext& etcd,
               const rest::NodeInfo& node)
      : callbacks_(callbacks), authorizer_(authorizer), etcd_(etcd), node_(node) {}

  // Returns true if routes of this kind belong to this class.
  static bool includes(rest::RouteKind kind) {
    return kind == rest::RouteKind::watch || kind == rest::RouteKind::backup ||
           kind == rest::RouteKind::events;
  }

  // Responds with the node's recent events. If there is none, it looks again up to `retries` times,
  // so that vizor needs only one request for each report of a quiet member.
  void send_events(const rest::RouteContext& route,
                   const http::Responder& respond,
                   int retries = 3);

  // Responds with a backup, which ends early if the client of `account` has disconnected.
  void start_backup(const std::shared_ptr<auth::AuthContext>& auth_context,
                    const std::shared_ptr<net::ClientAccount>& account,
                    const rest::RouteContext& route,
                    const http::Responder& respond);

  // Responds with the events of a watch. Requires: the request of `call` is a kv::WatchRequest.
  void start_watch(const std::shared_ptr<auth::AuthContext>& auth_context,
                   const std::shared_ptr<net::ClientAccount>& account,
                   rest::Call&& call,
                   Instant received_at,
                   http::Responder&& respond);

 private:
  const HttpCallbacks& callbacks_;
  auth::Authorizer& authorizer_;
  const etcd::ServiceContext& etcd_;  // Provides this thread's watch feed.
  const rest::NodeInfo& node_;
};

}  // namespace graftd::node
