#pragma once

#include "core/kv/mvcc/key_version.hpp"
#include "net/clients/activity.hpp"
#include "net/rest/route_request.hpp"

#include <string>

// The routes that tell an operator who has changed keys, what fills the store, and which clients
// cause the load. docs/reference/http-api.md describes their responses.

namespace graftd::rest {

// Parse GET /v1/history and GET /v1/usage. They return a 400 response for invalid input.
ParseResult parse_history(const RouteRequest& input);
ParseResult parse_usage(const RouteRequest& input);

// Appends the fields of one element of GET /v1/history, without its value and without braces.
void append_change_fields(std::string& out,
                          const kv::VersionHeader& change,
                          std::uint64_t value_bytes,
                          bool with_author);
// Returns the JSON body of GET /v1/history. It has values unless route.format.keys_only is set, and
// users and addresses only if route.sees_everything is.
std::string history_json(const RouteContext& route, const kv::Changes& changes);
// Returns the JSON body of GET /v1/usage.
std::string usage_json(const kv::Usage& usage);
// Returns the JSON body of GET /v1/top.
std::string top_json(const net::Activity::Summary& summary);

}  // namespace graftd::rest
