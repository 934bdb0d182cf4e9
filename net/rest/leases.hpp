#pragma once

#include "core/kv/request.hpp"
#include "net/http/message.hpp"
#include "net/rest/route_request.hpp"
#include "net/rest/routes.hpp"

#include <expected>

// The parsers and response renderers of the /v1/leases routes.

namespace graftd::rest {

// Parses POST /v1/leases?ttl=30s into a transaction that grants a lease. The TTL must be at least
// 1s; the optional ?id chooses the lease ID. Returns a 400 response for invalid input.
ParseResult parse_lease_grant(const RouteRequest& input);
// Parses GET /v1/leases into a request that lists all leases. Never fails.
ParseResult parse_lease_list(const RouteRequest& input);
// Parses GET /v1/leases/ID into a request for that lease and its keys. Returns a 400 response if
// the ID is invalid.
ParseResult parse_lease_get(const RouteRequest& input);
// Parses DELETE /v1/leases/ID into a transaction that revokes the lease, which deletes its keys.
// Returns a 400 response for invalid input.
ParseResult parse_lease_revoke(const RouteRequest& input);
// Parses POST /v1/leases/ID/keepalive into a request that renews the lease. Returns a 400 response
// if the path is invalid.
ParseResult parse_lease_keep_alive(const RouteRequest& input);

// The lease to which PUT /v1/kv/KEY attaches its key: an existing one (?lease=ID), a new one
// (?ttl=30s), or none.
struct LeaseOption {
  std::vector<kv::Operation> grant_ops;  // With ?ttl, the grant that must precede the put.
  LeaseId lease{};                       // 0 for no lease; kv::lease_granted_in_txn with ?ttl.
};

// Parses the ?lease=ID or ?ttl=DURATION parameter of a put. Returns an empty LeaseOption if neither
// is present, or a 400 response if both are present or the value is invalid.
std::expected<LeaseOption, http::Response> parse_lease_option(const RouteRequest& input);

// Renders a newly granted lease as a 201 response with the body {"lease":17,"ttl_ms":30000}.
http::Response render_lease_grant(const kv::GrantLeaseResult& granted);
// Renders a renewed lease as a 200 response with the body {"lease":17,"ttl_ms":30000}.
http::Response render_keep_alive(const kv::LeaseRenewal& renewal);
// Renders the response to GET /v1/leases or GET /v1/leases/ID. The list has the form
// {"leases":[{"lease":17,"ttl_ms":30000,"left_ms":12000,"keys":1}]}.
// A single lease is one such inner object, with "keys" as an array of its keys instead of a count.
http::Response render_leases(const RouteContext& route, const kv::LeasesResponse& result);

}  // namespace graftd::rest
