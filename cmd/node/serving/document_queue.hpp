#pragma once

#include "cmd/node/serving/callbacks.hpp"
#include "net/auth/authorizer.hpp"
#include "net/auth/fair_queue.hpp"
#include "net/http/server.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"

namespace graftd::node {

// Answers the requests for the metrics and the OpenAPI document. These documents take a millisecond
// each and may need no credentials. One at a time, with a turn of the event loop in between, they
// cannot delay heartbeats however many are requested. Use it only on its HttpRouter's thread.
class DocumentQueue {
 public:
  // All arguments must outlive this object.
  DocumentQueue(const HttpCallbacks& callbacks,
                auth::Authorizer& authorizer,
                const rest::NodeInfo& node)
      : callbacks_(callbacks), authorizer_(authorizer), node_(node) {}

  // Calls `respond` with the document of `route` when `requester` has its turn, possibly before
  // returning. If the queue is full, this request or another one receives an error instead.
  void add(const auth::Requester& requester, rest::RouteContext route, http::Responder respond);

 private:
  struct Rendering {
    rest::RouteContext route;
    http::Responder respond;
  };

  void render_next();

  const HttpCallbacks& callbacks_;
  auth::Authorizer& authorizer_;
  const rest::NodeInfo& node_;
  auth::FairQueue<Rendering> renderings_{256};
  bool is_rendering_ = false;
};

}  // namespace graftd::node
