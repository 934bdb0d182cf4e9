#pragma once

#include "net/rest/route_request.hpp"

#include <expected>

// The parsers of the key-value routes. Each returns a request for the replica or an error response.
// Writes honor the Idempotency-Key header.

namespace graftd::rest {

// Parses POST /key, whose body is a JSON object of strings, into one atomic put of all pairs.
// Returns a 400 or 413 response for invalid input.
ParseResult parse_put(const RouteRequest& input);
// Parses PUT /v1/kv/KEY and moves the request body into the value. Returns a plain put, or a
// transaction if the request has If-Match, If-None-Match, ?lease, ?ttl or ?prev. Returns a 400 or
// 413 response for invalid input.
ParseResult parse_put_raw(const RouteRequest& input);
// Parses GET /key/KEY and GET /v1/kv/KEY into a read of one key. With ?revision or ?json the result
// is a single-key range request. Returns a 400 or 413 response for invalid input.
ParseResult parse_get(const RouteRequest& input);
// Parses DELETE /key/KEY and DELETE /v1/kv/KEY into a delete of one key, or into a transaction if
// the request has If-Match or If-None-Match. Returns a 400 or 413 response for invalid input.
ParseResult parse_delete(const RouteRequest& input);
// Parses GET /v1/kv into a range read of the keys that begin with ?prefix (default: all keys), and
// records the requested output format in `input.format`. Returns a 400 response if ?limit,
// ?revision or ?level is invalid.
ParseResult parse_range(const RouteRequest& input);
// Parses DELETE /v1/kv?prefix=TEXT into a transaction that deletes the keys with that prefix, at
// most ?limit of them. An empty prefix selects all keys. Returns a 400 response if the prefix
// parameter is missing or other input is invalid.
ParseResult parse_delete_prefix(const RouteRequest& input);
// Parses POST /v1/compact into a request to compact the MVCC history. ?revision is the oldest
// revision to keep (default: the current one). Returns a 400 response if it is invalid.
ParseResult parse_compact(const RouteRequest& input);

// Sets `request` from the parameters limit, revision, at and keys. Returns a 400 response if one of
// them is invalid.
std::expected<void, http::Response> apply_read_options(const RouteRequest& input,
                                                       kv::RangeRequest& request);

}  // namespace graftd::rest
