#pragma once

#include "cmd/node/options/options.hpp"
#include "net/auth/auth_service.hpp"
#include "net/clients/budget_types.hpp"
#include "net/http/server.hpp"
#include "net/rest/routes.hpp"

// Derives the settings of the client port's components from a node's Options.

namespace graftd::node {

// Returns the limits on key size, value size and operations per request that the HTTP API enforces
// under `options`.
rest::Limits make_api_limits(const Options& options);
// Returns the limits on what the clients of a node with `options` may hold together, with the
// connection limits reduced to fit the open file limit.
net::ClientBudgetOptions make_budget_options(const Options& options);
// Returns the HTTP server's settings for a node with `options`.
http::ServerOptions make_http_options(const Options& options);
// Returns the rules by which a node with `options` authenticates and authorizes its clients.
auth::AccessPolicy make_access_policy(const Options& options);

}  // namespace graftd::node
