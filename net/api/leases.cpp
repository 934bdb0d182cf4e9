#include "net/api/leases.hpp"

#include "core/json_writer.hpp"
#include "net/api/body_parser.hpp"
#include "net/api/idempotency_key.hpp"
#include "net/base64.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

namespace json = boost::json;

constexpr std::string_view time_wanted = "ttl must be a duration of at least 1s, like 30s or 5m";
constexpr std::string_view id_wanted =
    "a lease ID must be a number, 1 or more, as in /v1/leases/17";

std::optional<LeaseId> read_id(std::string_view text) {
  LeaseId id;
  return read_number(text, id.value) && id != lease_granted_here ? std::optional(id) : std::nullopt;
}

std::optional<Duration> read_time(const Asked& asked) {
  const std::string* text = find_parameter(asked, "ttl");
  const std::optional<Duration> time = text == nullptr ? std::nullopt : parse_duration(*text);
  return time && *time >= std::chrono::seconds(1) ? time : std::nullopt;
}

std::int64_t milliseconds_of(Duration time) { return time.count() / 1000; }

// `keys` is the number of attached keys in a list of leases, and their names for a single lease.
json::object lease_json(const LeaseReport& lease, json::value keys) {
  return {
      {"lease", lease.id.value},
      {"ttl_ms", milliseconds_of(lease.time)},
      {"left_ms", milliseconds_of(lease.left)},
      {"keys", std::move(keys)},
  };
}

json::array attached_keys_json(const LeaseReport& lease) {
  json::array keys;
  for (const std::string& key : lease.keys) {
    keys.push_back(valid_utf8(key) == key ? json::object{{"key", key}}
                                          : json::object{{"key_base64", encode_base64(key)}});
  }
  return keys;
}

}  // namespace

Reading read_grant(const Asked& asked) {
  GrantLease grant;
  if (const std::string* text = find_parameter(asked, "id")) {
    const std::optional<LeaseId> id = read_id(*text);
    if (!id) {
      return bad_request(
          "id must be a number, 1 or more; omit it to let the server choose the lease ID");
    }
    grant.id = *id;
  }
  const std::optional<Duration> time = read_time(asked);
  if (!time) {
    return bad_request(time_wanted);
  }
  grant.time = *time;
  TransactionRequest request;
  request.transaction.then.emplace_back(grant);
  return in_session(asked, std::move(request));
}

Reading read_leases(const Asked& /*asked*/) { return LeasesRequest{}; }

Reading read_lease(const Asked& asked) {
  const std::optional<LeaseId> id = read_id(asked.rest);
  return id ? Reading(LeasesRequest{*id}) : bad_request(id_wanted);
}

Reading read_end_lease(const Asked& asked) {
  const std::optional<LeaseId> id = read_id(asked.rest);
  if (!id) {
    return bad_request(id_wanted);
  }
  TransactionRequest request;
  request.transaction.then.emplace_back(EndLease{*id});
  return in_session(asked, std::move(request));
}

// The rest of the path is "<id>/keepalive".
Reading read_renewal(const Asked& asked) {
  constexpr std::string_view verb = "/keepalive";
  const std::string_view rest = asked.rest;
  const std::optional<LeaseId> id =
      rest.ends_with(verb) ? read_id(rest.substr(0, rest.size() - verb.size())) : std::nullopt;
  return id ? Reading(RenewRequest{*id})
            : bad_request("use POST /v1/leases/<id>/keepalive, as in /v1/leases/17/keepalive");
}

std::variant<Tie, HttpResponse> read_tie(const Asked& asked) {
  const std::string* lease = find_parameter(asked, "lease");
  if (lease != nullptr && find_parameter(asked, "ttl") != nullptr) {
    return bad_request(
        "use either lease or ttl: lease attaches the key to an existing lease, ttl grants a new "
        "one");
  }
  if (lease != nullptr) {
    const std::optional<LeaseId> id = read_id(*lease);
    return id ? std::variant<Tie, HttpResponse>(Tie{{}, *id}) : bad_request(id_wanted);
  }
  if (find_parameter(asked, "ttl") == nullptr) {
    return Tie{};
  }
  const std::optional<Duration> time = read_time(asked);
  if (!time) {
    return bad_request(time_wanted);
  }
  Tie tie{.before = {}, .lease = lease_granted_here};
  tie.before.emplace_back(GrantLease{{}, *time});
  return tie;
}

// Every lease renewal is answered here, so the body is written without building a JSON tree.
HttpResponse render_granted(const LeaseGranted& granted) {
  return json_response(201,
                       "{\"lease\":" + std::to_string(granted.id.value) +
                           ",\"ttl_ms\":" + std::to_string(milliseconds_of(granted.time)) + "}");
}

HttpResponse render_renewed(const Renewed& renewed) {
  HttpResponse response = render_granted({renewed.lease, renewed.time});
  response.status = 200;
  return response;
}

HttpResponse render_leases(const ApiTopic& topic, const LeasesReport& report) {
  if (topic.route != ApiRoute::leases && !report.leases.empty()) {
    const LeaseReport& lease = report.leases.front();
    return json_response(200, json::serialize(lease_json(lease, attached_keys_json(lease))));
  }
  json::array leases;
  for (const LeaseReport& lease : report.leases) {
    leases.push_back(lease_json(lease, lease.keys_tied));
  }
  return json_response(200, json::serialize(json::object{{"leases", std::move(leases)}}));
}

}  // namespace graftd
