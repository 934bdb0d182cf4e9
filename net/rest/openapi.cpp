#include "net/rest/openapi.hpp"

#include "core/text/ascii.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <string>

namespace graftd::rest {

namespace {

namespace json = boost::json;

// The documentation of the route that has this method and pattern.
struct RouteDoc {
  std::string_view method;
  std::string_view pattern;
  std::string_view path;  // The OpenAPI path template, with a name in place of '*'.
  std::string_view summary;
  std::string_view request_type = {};   // The media type of the request body; empty if none.
  std::string_view response_type = {};  // The media type of the response; empty for JSON.
};

constexpr std::string_view json_media_type = "application/json";
constexpr std::string_view binary_media_type = "application/octet-stream";
constexpr std::string_view text_media_type = "text/plain";

constexpr RouteDoc check_doc(std::string_view path) {
  return {"GET", path, path, "Run one check of a probe", {}, text_media_type};
}

constexpr std::array route_docs = {
    RouteDoc{"POST",
             "/key",
             "/key",
             "Write several keys atomically: {\"name\":\"value\"}",
             json_media_type},
    RouteDoc{"GET", "/key/*", "/key/{key}", "Read a UTF-8 key and value as {\"name\":\"value\"}"},
    RouteDoc{"DELETE", "/key/*", "/key/{key}", "Delete a key; a missing key is not an error"},
    RouteDoc{
        "GET", "/v1/kv/*", "/v1/kv/{key}", "Read the raw value of a key", {}, binary_media_type},
    RouteDoc{"PUT",
             "/v1/kv/*",
             "/v1/kv/{key}",
             "Write a raw value; If-Match and If-None-Match make the write conditional",
             binary_media_type},
    RouteDoc{"DELETE",
             "/v1/kv/*",
             "/v1/kv/{key}",
             "Delete a key; If-Match makes the delete conditional"},
    RouteDoc{"GET",
             "/v1/kv",
             "/v1/kv",
             "List keys and values in key order, optionally at a past revision"},
    RouteDoc{"DELETE", "/v1/kv", "/v1/kv", "Delete all keys with a prefix in one revision"},
    RouteDoc{"GET",
             "/v1/watch",
             "/v1/watch",
             "Watch changes to keys, as server-sent events or NDJSON",
             {},
             "text/event-stream"},
    RouteDoc{"POST",
             "/v1/txn",
             "/v1/txn",
             "Execute a transaction: compare, then read, write and delete keys atomically",
             json_media_type},
    RouteDoc{"GET",
             "/v1/history",
             "/v1/history",
             "List the changes to a key or a prefix with their times and authors, newest first"},
    RouteDoc{"GET", "/v1/usage", "/v1/usage", "Show the size of the data by path segment"},
    RouteDoc{
        "GET",
        "/v1/top",
        "/v1/top",
        "Show this node's heaviest clients and prefixes of the last minute, and its slow requests"},
    RouteDoc{"GET", "/v1/events", "/v1/events", "List this node's recent important events"},
    RouteDoc{"POST", "/v1/compact", "/v1/compact", "Compact the history before a revision"},
    RouteDoc{"GET",
             "/v1/snapshot",
             "/v1/snapshot",
             "Download a backup as an etcd snapshot",
             {},
             binary_media_type},
    RouteDoc{"POST", "/v1/leases", "/v1/leases", "Grant a lease"},
    RouteDoc{"GET", "/v1/leases", "/v1/leases", "List leases with their remaining TTL"},
    RouteDoc{"GET", "/v1/leases/*", "/v1/leases/{lease}", "Show a lease and its keys"},
    RouteDoc{"DELETE", "/v1/leases/*", "/v1/leases/{lease}", "Revoke a lease and delete its keys"},
    RouteDoc{"POST",
             "/v1/leases/*",
             "/v1/leases/{lease}/keepalive",
             "Renew a lease; 404 if it has expired or was revoked"},
    RouteDoc{"POST",
             "/v1/sessions",
             "/v1/sessions",
             "Open a session for idempotent writes and return its ID",
             {},
             text_media_type},
    RouteDoc{"POST",
             "/join",
             "/join",
             "Add a running node, and wait until it has caught up",
             json_media_type},
    RouteDoc{"GET", "/v1/status", "/v1/status", "Show the service state and status of this node"},
    RouteDoc{"GET", "/v1/members", "/v1/members", "List members with their replication progress"},
    RouteDoc{
        "POST", "/v1/members", "/v1/members", "Add a member before it is started", json_media_type},
    RouteDoc{"DELETE", "/v1/members/*", "/v1/members/{id}", "Remove a member"},
    RouteDoc{"POST", "/v1/members/*", "/v1/members/{id}/promote", "Promote a learner to voter"},
    RouteDoc{"GET", "/v1/leader", "/v1/leader", "Show the current leader"},
    RouteDoc{"POST", "/v1/leader/transfer", "/v1/leader/transfer", "Transfer leadership"},
    RouteDoc{"GET", "/livez", "/livez", "Liveness probe", {}, text_media_type},
    RouteDoc{"GET", "/readyz", "/readyz", "Readiness probe", {}, text_media_type},
    RouteDoc{"GET", "/health", "/health", "Check the alarms, the leader and a linearizable read"},
    check_doc("/livez/serializable_read"),
    check_doc("/readyz/data_corruption"),
    check_doc("/readyz/serializable_read"),
    check_doc("/readyz/linearizable_read"),
    check_doc("/readyz/non_learner"),
    RouteDoc{"GET", "/version", "/version", "Show the version of graftd"},
    RouteDoc{"GET", "/metrics", "/metrics", "Prometheus metrics", {}, text_media_type},
    RouteDoc{"GET", "/openapi.json", "/openapi.json", "This OpenAPI document"},
    RouteDoc{"POST",
             "/v1/login",
             "/v1/login",
             "Log in: exchange a user name and password for a token",
             json_media_type},
    RouteDoc{"GET", "/v1/login", "/v1/login", "Show the current user and their permissions"},
    RouteDoc{
        "DELETE", "/v1/login", "/v1/login", "Log out: revoke the token sent with this request"},
    RouteDoc{"GET", "/v1/users", "/v1/users", "List users with their roles"},
    RouteDoc{"PUT",
             "/v1/users/*",
             "/v1/users/{name}",
             "Create a user, or set their roles or password",
             json_media_type},
    RouteDoc{"DELETE", "/v1/users/*", "/v1/users/{name}", "Delete a user and revoke their tokens"},
    RouteDoc{"GET", "/v1/roles", "/v1/roles", "List roles with their permissions"},
    RouteDoc{"PUT",
             "/v1/roles/*",
             "/v1/roles/{name}",
             "Create a role or replace its permissions",
             json_media_type},
    RouteDoc{
        "DELETE", "/v1/roles/*", "/v1/roles/{name}", "Delete a role and remove it from all users"},
    RouteDoc{"GET", "/v1/tokens", "/v1/tokens", "List tokens, without their secrets"},
    RouteDoc{"POST",
             "/v1/tokens",
             "/v1/tokens",
             "Create a token; its secret is returned only once",
             json_media_type},
    RouteDoc{"DELETE", "/v1/tokens/*", "/v1/tokens/{id}", "Revoke a token and close its streams"},
};

struct ParameterDoc {
  std::string_view name;
  std::string_view type;
  std::string_view description;
};

constexpr std::array query_parameters = {
    ParameterDoc{"timeout", "string", "request timeout, such as 500ms or 2s"},
    ParameterDoc{"entry", "integer", "also return the term and log hash at this log index"},
    ParameterDoc{"verbose",
                 "boolean",
                 "list all checks; /health adds the fields service and service_states"},
    ParameterDoc{"exclude", "string", "skip this check or alarm (repeatable)"},
    ParameterDoc{"serializable", "boolean", "true to check only this node, without a quorum"},
    ParameterDoc{
        "level", "string", "linearizable (the default), or local for a possibly stale read"},
    ParameterDoc{"revision", "integer", "the revision to read at, or to compact up to"},
    ParameterDoc{"at", "string", "read the store as it was at this time, in RFC 3339"},
    ParameterDoc{"deletes", "boolean", "leave out the puts"},
    ParameterDoc{
        "skip", "integer", "the number of changes of `revision`, or of segments, to leave out"},
    ParameterDoc{"json", "boolean", "return the key with its metadata as JSON"},
    ParameterDoc{"ttl", "string", "time to live of the lease, such as 30s"},
    ParameterDoc{"lease", "integer", "attach the key to this lease"},
    ParameterDoc{"id", "integer", "ID of the new lease (default: chosen by the server)"},
    ParameterDoc{"prefix", "string", "key prefix; empty selects all keys"},
    ParameterDoc{"limit", "integer", "maximum number of keys, changes or segments"},
    ParameterDoc{"after", "string", "start after this key"},
    ParameterDoc{"keys", "boolean", "omit the values"},
    ParameterDoc{"count", "boolean", "return only the number of keys"},
    ParameterDoc{"prev", "boolean", "return the previous state of the key in prev_kv"},
    ParameterDoc{"key", "string", "this key only"},
    ParameterDoc{"start_revision", "integer", "first revision to deliver (default: the next one)"},
    ParameterDoc{"prev_kv", "boolean", "include the previous state of each key"},
    ParameterDoc{
        "progress_interval", "string", "interval between progress notifications (default 10s)"},
    ParameterDoc{"to", "string", "ID of the new leader (default: chosen by the leader)"},
};

json::value content_json(std::string_view type) {
  return {{type, {{"schema", {{"type", type == json_media_type ? "object" : "string"}}}}}};
}

json::object parameter_json(std::string_view name, std::string_view location) {
  const auto* found = std::find_if(
      query_parameters.begin(), query_parameters.end(), [&](const ParameterDoc& candidate) {
        return candidate.name == name;
      });
  const bool is_known = found != query_parameters.end() && location == "query";
  json::object parameter = {{"name", name},
                            {"in", location},
                            {"required", location == "path"},
                            {"schema", {{"type", is_known ? found->type : "string"}}}};
  if (is_known) {
    parameter["description"] = found->description;
  }
  return parameter;
}

json::array parameters_json(const RouteDoc& doc, std::string_view query_names) {
  json::array parameters;
  if (const std::size_t begin = doc.path.find('{'); begin != std::string_view::npos) {
    const std::size_t end = doc.path.find('}');
    parameters.push_back(parameter_json(doc.path.substr(begin + 1, end - begin - 1), "path"));
  }
  for (const std::string_view name : parameter_names(query_names)) {
    parameters.push_back(parameter_json(name, "query"));
  }
  return parameters;
}

json::object operation_json(const RouteDoc& doc, const RouteInfo& route) {
  json::object operation = {
      {"summary", doc.summary},
      {"x-needs", auth::name_of(route.required)},
      {"parameters", parameters_json(doc, route.parameters)},
      {"responses",
       {{"200",
         {{"description", "success"},
          {"content",
           content_json(doc.response_type.empty() ? json_media_type : doc.response_type)}}},
        {"default", {{"$ref", "#/components/responses/Error"}}}}}};
  if (route.required != auth::RequiredPermission::none) {
    operation["security"] = json::array{json::object{{"token", json::array()}}, json::object()};
  }
  if (!doc.request_type.empty()) {
    operation["requestBody"] = {{"required", true}, {"content", content_json(doc.request_type)}};
  }
  return operation;
}

// Returns the OpenAPI response object for errors, whose bodies look like
// {"error":{"code":"busy","message":"...","retryable":true}}.
json::value error_response_json() {
  const json::value error = {{"type", "object"},
                             {"properties",
                              {{"code", {{"type", "string"}}},
                               {"message", {{"type", "string"}}},
                               {"leader", {{"type", "string"}}},
                               {"retryable", {{"type", "boolean"}}}}}};
  return {{"description", "failure; see error.code and error.message"},
          {"content",
           {{json_media_type,
             {{"schema", {{"type", "object"}, {"properties", {{"error", error}}}}}}}}}};
}

}  // namespace

bool is_boolean_parameter(std::string_view name) {
  const auto* found = std::ranges::find(query_parameters, name, &ParameterDoc::name);
  return found != query_parameters.end() && found->type == "boolean";
}

std::string openapi_document(std::string_view version) {
  json::object paths;
  for (const RouteInfo& route : list_routes()) {
    const auto* doc =
        std::find_if(route_docs.begin(), route_docs.end(), [&](const RouteDoc& candidate) {
          return candidate.method == route.method && candidate.pattern == route.pattern;
        });
    if (doc == route_docs.end()) {
      continue;
    }
    const std::string method = to_lower(std::string(doc->method));
    json::value& path = paths[doc->path];
    if (!path.is_object()) {
      path = json::object();
    }
    path.get_object()[method] = operation_json(*doc, route);
  }
  return json::serialize(json::object{
      {"openapi", "3.0.3"},
      {"info",
       {{"title", "graftd"},
        {"version", version},
        {"description",
         "A distributed key-value store built on Raft. Any node accepts any request."}}},
      {"paths", std::move(paths)},
      {"components",
       {{"responses", {{"Error", error_response_json()}}},
        {"securitySchemes", {{"token", {{"type", "http"}, {"scheme", "bearer"}}}}}}}});
}

}  // namespace graftd::rest
