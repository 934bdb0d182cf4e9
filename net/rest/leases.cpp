#include "net/rest/leases.hpp"

#include "core/text/number.hpp"
#include "net/encoding/base64.hpp"
#include "net/rest/body_parser.hpp"
#include "net/rest/idempotency_key.hpp"
#include "net/rest/key_value_json.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::rest {

namespace {

namespace json = boost::json;

constexpr std::string_view invalid_ttl_message =
    "ttl must be a duration of at least 1s, like 30s or 5m";
constexpr std::string_view invalid_lease_id_message =
    "a lease ID must be a number, 1 or more, as in /v1/leases/17";

std::optional<LeaseId> parse_lease_id(std::string_view text) {
  const LeaseId id{parse_number<std::uint64_t>(text).value_or(0)};
  return id != LeaseId{} ? std::optional(id) : std::nullopt;
}

std::optional<Duration> parse_ttl(const RouteRequest& input) {
  const std::string* text = find_parameter(input, "ttl");
  const std::optional<Duration> ttl = text == nullptr ? std::nullopt : parse_duration_param(*text);
  return ttl && *ttl >= std::chrono::seconds(1) ? ttl : std::nullopt;
}

std::int64_t to_milliseconds(Duration duration) { return duration.count() / 1000; }

// `keys` is the number of attached keys in a list of leases, and their names for a single lease.
json::object lease_json(const kv::LeaseStatus& lease, json::value keys) {
  return {
      {"lease", lease.id.value},
      {"ttl_ms", to_milliseconds(lease.ttl)},
      {"left_ms", to_milliseconds(lease.remaining)},
      {"keys", std::move(keys)},
  };
}

json::array attached_keys_json(const kv::LeaseStatus& lease) {
  json::array keys;
  for (const std::string& key : lease.keys) {
    keys.push_back(is_text(key) ? json::object{{"key", key}}
                                : json::object{{"key_base64", net::encode_base64(key)}});
  }
  return keys;
}

}  // namespace

ParseResult parse_lease_grant(const RouteRequest& input) {
  kv::GrantLeaseOp grant;
  if (const std::string* text = find_parameter(input, "id")) {
    const std::optional<LeaseId> id = parse_lease_id(*text);
    if (!id) {
      return reject(
          "id must be a number, 1 or more; omit it to let the server choose the lease ID");
    }
    grant.id = *id;
  }
  const std::optional<Duration> ttl = parse_ttl(input);
  if (!ttl) {
    return reject(invalid_ttl_message);
  }
  grant.ttl = *ttl;
  kv::TxnRequest request;
  request.txn.then_ops.emplace_back(grant);
  return with_session(input, std::move(request));
}

ParseResult parse_lease_list(const RouteRequest& /*request*/) { return kv::LeasesRequest{}; }

ParseResult parse_lease_get(const RouteRequest& input) {
  const std::optional<LeaseId> id = parse_lease_id(input.path_param);
  if (!id) {
    return reject(invalid_lease_id_message);
  }
  return kv::LeasesRequest{*id};
}

ParseResult parse_lease_revoke(const RouteRequest& input) {
  const std::optional<LeaseId> id = parse_lease_id(input.path_param);
  if (!id) {
    return reject(invalid_lease_id_message);
  }
  kv::TxnRequest request;
  request.txn.then_ops.emplace_back(kv::RevokeLeaseOp{*id});
  return with_session(input, std::move(request));
}

// The rest of the path is "<id>/keepalive".
ParseResult parse_lease_keep_alive(const RouteRequest& input) {
  constexpr std::string_view suffix = "/keepalive";
  const std::string_view path = input.path_param;
  const std::optional<LeaseId> id =
      path.ends_with(suffix) ? parse_lease_id(path.substr(0, path.size() - suffix.size()))
                             : std::nullopt;
  if (!id) {
    return reject("use POST /v1/leases/<id>/keepalive, as in /v1/leases/17/keepalive");
  }
  return kv::KeepAliveRequest{{*id}};
}

std::expected<LeaseOption, http::Response> parse_lease_option(const RouteRequest& input) {
  const std::string* lease = find_parameter(input, "lease");
  if (lease != nullptr && find_parameter(input, "ttl") != nullptr) {
    return reject(
        "use either lease or ttl: lease attaches the key to an existing lease, ttl grants a new "
        "one");
  }
  if (lease != nullptr) {
    const std::optional<LeaseId> id = parse_lease_id(*lease);
    if (!id) {
      return reject(invalid_lease_id_message);
    }
    return LeaseOption{{}, *id};
  }
  if (find_parameter(input, "ttl") == nullptr) {
    return LeaseOption{};
  }
  const std::optional<Duration> ttl = parse_ttl(input);
  if (!ttl) {
    return reject(invalid_ttl_message);
  }
  LeaseOption option{.grant_ops = {}, .lease = kv::lease_granted_in_txn};
  option.grant_ops.emplace_back(kv::GrantLeaseOp{{}, *ttl});
  return option;
}

// Every lease renewal passes through here, so the body is written without building a JSON tree.
http::Response render_lease_grant(const kv::GrantLeaseResult& granted) {
  return http::json_response(201,
                             "{\"lease\":" + std::to_string(granted.id.value) + ",\"ttl_ms\":" +
                                 std::to_string(to_milliseconds(granted.ttl)) + "}");
}

http::Response render_keep_alive(const kv::LeaseRenewal& renewal) {
  http::Response response = render_lease_grant({renewal.lease, renewal.ttl});
  response.status = 200;
  return response;
}

http::Response render_leases(const RouteContext& route, const kv::LeasesResponse& result) {
  if (route.kind != RouteKind::leases && !result.leases.empty()) {
    const kv::LeaseStatus& lease = result.leases.front();
    return http::json_response(200, json::serialize(lease_json(lease, attached_keys_json(lease))));
  }
  json::array leases;
  for (const kv::LeaseStatus& lease : result.leases) {
    leases.push_back(lease_json(lease, lease.key_count));
  }
  return http::json_response(200, json::serialize(json::object{{"leases", std::move(leases)}}));
}

}  // namespace graftd::rest
