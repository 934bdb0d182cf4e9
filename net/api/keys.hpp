#pragma once

#include "net/api/route_request.hpp"

// What is asked of keys, a reader for each route.

namespace graftd::api {

ParseResult parse_put(const RouteRequest& input);
ParseResult parse_put_raw(const RouteRequest& input);
ParseResult parse_get(const RouteRequest& input);
ParseResult parse_delete(const RouteRequest& input);
// Those that begin with a text.
ParseResult parse_range(const RouteRequest& input);
ParseResult parse_delete_prefix(const RouteRequest& input);
ParseResult parse_compact(const RouteRequest& input);

}  // namespace graftd::api
