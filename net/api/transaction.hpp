#pragma once

#include "core/kv/request.hpp"
#include "net/api/route_request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

namespace graftd::api {

// {"if":[{"key":"a","revision":7}],"then":[{"put":"a","value":"x"}],"else":[{"get":"a"}]}
// (docs/reference/http-api.md#transactions)
ParseResult read_txn(const RouteRequest& input);

// What came of a transaction, of a write with a condition, or of erasing many keys.
http::Response render_txn(const RouteContext& route, const kv::TxnResponse& txn);
http::Response render_range(const RouteContext& route, kv::RangeResponse result);

// As a header: what If-Match takes.
std::string format_etag(Revision revision);

}  // namespace graftd::api
