#pragma once

#include "cmd/node/options/options.hpp"
#include "cmd/node/serving/callbacks.hpp"
#include "net/auth/authorizer.hpp"
#include "net/clients/client_budget.hpp"
#include "net/rest/responses.hpp"

namespace graftd::node {

// The facts about this node in the HTTP API's responses: its version, limits, settings, clocks and
// health. Each HttpRouter has its own. Not thread-safe.
class NodeDescription {
 public:
  // The uptime counts from this call. `callbacks` must outlive this object.
  NodeDescription(const Options& options, const HttpCallbacks& callbacks);

  const rest::NodeInfo& info() const { return info_; }

  // Updates the uptime and the wall time in info(). Call it for each request.
  void update_clocks(Instant now);
  // Updates the parts of info() that only a status response shows.
  void update_status(const net::ClientBudget& budget, auth::Authorizer& authorizer);

 private:
  const HttpCallbacks& callbacks_;
  const bool is_trace_automatic_;
  rest::NodeInfo info_;
  const Instant started_at_;
};

}  // namespace graftd::node
