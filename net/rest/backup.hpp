#pragma once

#include "net/http/server.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/route_request.hpp"
#include "net/service/submit.hpp"

namespace graftd::rest {

// Parses GET /v1/snapshot, which has no parameters of its own. Never fails. The returned request is
// only a placeholder: the caller serves the route with handle_backup().
ParseResult parse_backup(const RouteRequest& input);

// Serves GET /v1/snapshot: streams a backup of the whole store as the response body, or responds
// with an error if the backup cannot start. A later failure closes the connection, so that the
// client can detect the incomplete backup.
void handle_backup(const RouteContext& route,
                   const NodeInfo& node,
                   const service::SubmitFunction& submit,
                   const http::Responder& respond);

}  // namespace graftd::rest
