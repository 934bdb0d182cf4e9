#pragma once

#include "core/kv/request.hpp"
#include "net/api/route_request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

namespace graftd::api {

ParseResult parse_lease_grant(const RouteRequest& input);
ParseResult parse_lease_list(const RouteRequest& input);
ParseResult parse_lease_get(const RouteRequest& input);
ParseResult parse_lease_revoke(const RouteRequest& input);
ParseResult parse_lease_keep_alive(const RouteRequest& input);

// What a PUT says of a lease, with ?lease=ID or ?ttl=30s: the operations before it, and to what its
// key is tied; or a refusal.
struct LeaseOption {
  std::vector<kv::Operation> grant_ops;
  LeaseId lease{};
};

std::variant<LeaseOption, http::Response> parse_lease_option(const RouteRequest& input);

// {"lease":17,"ttl_ms":30000}
http::Response render_lease_grant(const kv::GrantLeaseResult& granted);
http::Response render_keep_alive(const kv::KeepAliveResponse& keep_alive);
// {"leases":[{"lease":17,"ttl_ms":30000,"left_ms":12000,"keys":1}]}; of one lease, its keys.
http::Response render_leases(const RouteContext& route, const kv::LeasesResponse& result);

}  // namespace graftd::api
