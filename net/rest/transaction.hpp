#pragma once

#include "core/kv/request.hpp"
#include "net/http/message.hpp"
#include "net/rest/route_request.hpp"
#include "net/rest/routes.hpp"

// Parses JSON transactions, and renders the results of transactions and range reads.

namespace graftd::rest {

// Parses the JSON body of POST /v1/txn into a transaction request, or returns a 400 response.
// docs/reference/http-api.md#transactions defines the format, for example
// {"if":[{"key":"a","mod_revision":7}],"then":[{"put":"a","value":"x"}],"else":[{"get":"a"}]}
ParseResult parse_txn_request(const RouteRequest& input);

// Renders a transaction's result in the form that `route` calls for. A lease grant returns the
// lease, and a single-key write returns its revision, or 412 if its precondition failed. Other
// routes return {"succeeded":true,"revision":7,"results":[...]}.
http::Response render_txn(const RouteContext& route, const kv::TxnResponse& txn);
// Renders the result of a range read. For GET /v1/kv/KEY it returns the one key, or 404. For GET
// /v1/kv it returns a JSON list, NDJSON or a count, as `route.format` selects.
http::Response render_range(const RouteContext& route, kv::RangeResponse result);

// Returns `revision` as an ETag header value: a decimal number in double quotes, which a client can
// send back in If-Match.
std::string format_etag(Revision revision);

}  // namespace graftd::rest
