#include "net/api/openapi.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <string>

namespace graftd {

namespace {

namespace json = boost::json;

// Of a route, by its method and pattern.
struct Text {
  std::string_view method;
  std::string_view pattern;
  std::string_view path;  // with a name for what '*' stands for
  std::string_view summary;
  std::string_view body = {};    // what is sent: its media type
  std::string_view answer = {};  // the same of what comes back, where it is no JSON
};

constexpr std::string_view as_json = "application/json";
constexpr std::string_view as_bytes = "application/octet-stream";
constexpr std::string_view as_text = "text/plain";

constexpr std::array texts = {
    Text{"POST", "/key", "/key", "Write several keys atomically: {\"name\":\"value\"}", as_json},
    Text{"GET", "/key/*", "/key/{key}", "Read a key as {\"name\":\"value\"}"},
    Text{"DELETE", "/key/*", "/key/{key}", "Delete a key; a missing key is not an error"},
    Text{"GET", "/v1/kv/*", "/v1/kv/{key}", "Read the raw value of a key", {}, as_bytes},
    Text{"PUT",
         "/v1/kv/*",
         "/v1/kv/{key}",
         "Write a raw value; If-Match and If-None-Match make the write conditional",
         as_bytes},
    Text{"DELETE",
         "/v1/kv/*",
         "/v1/kv/{key}",
         "Delete a key; If-Match makes the delete conditional"},
    Text{"GET",
         "/v1/kv",
         "/v1/kv",
         "List keys and values in key order, optionally at a past revision"},
    Text{"DELETE", "/v1/kv", "/v1/kv", "Delete all keys with a prefix in one revision"},
    Text{"GET",
         "/v1/watch",
         "/v1/watch",
         "Watch changes to keys, as server-sent events or NDJSON",
         {},
         "text/event-stream"},
    Text{"POST",
         "/v1/txn",
         "/v1/txn",
         "Execute a transaction: compare, then read, write and delete keys atomically",
         as_json},
    Text{"POST", "/v1/compact", "/v1/compact", "Compact the history before a revision"},
    Text{"GET",
         "/v1/snapshot",
         "/v1/snapshot",
         "Download a backup for graftd restore",
         {},
         as_bytes},
    Text{"POST", "/v1/leases", "/v1/leases", "Grant a lease"},
    Text{"GET", "/v1/leases", "/v1/leases", "List leases with their remaining TTL"},
    Text{"GET", "/v1/leases/*", "/v1/leases/{lease}", "Show a lease and its keys"},
    Text{"DELETE", "/v1/leases/*", "/v1/leases/{lease}", "Revoke a lease and delete its keys"},
    Text{"POST",
         "/v1/leases/*",
         "/v1/leases/{lease}/keepalive",
         "Renew a lease; 404 if it has expired or was revoked"},
    Text{"POST", "/join", "/join", "Join the cluster; sent by a starting node", as_json},
    Text{"GET", "/v1/status", "/v1/status", "Show the status of this node"},
    Text{"GET", "/v1/members", "/v1/members", "List members with their replication progress"},
    Text{"POST", "/v1/members", "/v1/members", "Add a member before it is started", as_json},
    Text{"DELETE", "/v1/members/*", "/v1/members/{id}", "Remove a member"},
    Text{"POST", "/v1/members/*", "/v1/members/{id}/promote", "Promote a learner to voter"},
    Text{"GET", "/v1/leader", "/v1/leader", "Show the current leader"},
    Text{"POST", "/v1/leader/transfer", "/v1/leader/transfer", "Transfer leadership"},
    Text{"GET", "/livez", "/livez", "Liveness probe", {}, as_text},
    Text{"GET", "/readyz", "/readyz", "Readiness probe", {}, as_text},
    Text{"GET", "/version", "/version", "Show the version of graftd"},
    Text{"GET", "/metrics", "/metrics", "Prometheus metrics", {}, as_text},
    Text{"GET", "/openapi.json", "/openapi.json", "This OpenAPI document"},
    Text{"POST",
         "/v1/login",
         "/v1/login",
         "Log in: exchange a user name and password for a token",
         as_json},
    Text{"GET", "/v1/login", "/v1/login", "Show the current user and their permissions"},
    Text{"DELETE", "/v1/login", "/v1/login", "Log out: revoke the token sent with this request"},
    Text{"GET", "/v1/users", "/v1/users", "List users with their roles"},
    Text{"PUT",
         "/v1/users/*",
         "/v1/users/{name}",
         "Create a user, or set their roles or password",
         as_json},
    Text{"DELETE", "/v1/users/*", "/v1/users/{name}", "Delete a user and revoke their tokens"},
    Text{"GET", "/v1/roles", "/v1/roles", "List roles with their permissions"},
    Text{"PUT",
         "/v1/roles/*",
         "/v1/roles/{name}",
         "Create a role or replace its permissions",
         as_json},
    Text{"DELETE", "/v1/roles/*", "/v1/roles/{name}", "Delete a role and remove it from all users"},
    Text{"GET", "/v1/tokens", "/v1/tokens", "List tokens, without their secrets"},
    Text{"POST",
         "/v1/tokens",
         "/v1/tokens",
         "Create a token; its secret is returned only once",
         as_json},
    Text{"DELETE", "/v1/tokens/*", "/v1/tokens/{id}", "Revoke a token and close its streams"},
};

struct Parameter {
  std::string_view name;
  std::string_view type;
  std::string_view text;
};

constexpr std::array query_parameters = {
    Parameter{"timeout", "string", "request timeout, such as 500ms or 2s"},
    Parameter{"entry", "integer", "also return the term and log hash at this log index"},
    Parameter{
        "verbose", "boolean", "accepted and ignored; the response always includes the reasons"},
    Parameter{"level", "string", "linearizable (the default), or local for a possibly stale read"},
    Parameter{"revision", "integer", "the revision to read at, or to compact up to"},
    Parameter{"json", "boolean", "return the key with its metadata as JSON"},
    Parameter{"ttl", "string", "time to live of the lease, such as 30s"},
    Parameter{"lease", "integer", "attach the key to this lease"},
    Parameter{"id", "integer", "ID of the new lease (default: chosen by the server)"},
    Parameter{"prefix", "string", "key prefix; empty selects all keys"},
    Parameter{"limit", "integer", "maximum number of keys"},
    Parameter{"after", "string", "start after this key"},
    Parameter{"keys", "boolean", "omit the values"},
    Parameter{"count", "boolean", "return only the number of keys"},
    Parameter{"prev", "boolean", "return the previous state of the key in prev_kv"},
    Parameter{"key", "string", "watch this key only"},
    Parameter{"start_revision", "integer", "first revision to deliver (default: the next one)"},
    Parameter{"prev_kv", "boolean", "include the previous state of each key"},
    Parameter{
        "progress_interval", "string", "interval between progress notifications (default 10s)"},
    Parameter{"to", "string", "ID of the new leader (default: chosen by the leader)"},
};

json::value content_of(std::string_view type) {
  return {{type, {{"schema", {{"type", type == as_json ? "object" : "string"}}}}}};
}

json::object parameter_of(std::string_view name, std::string_view place) {
  const auto* found = std::find_if(query_parameters.begin(),
                                   query_parameters.end(),
                                   [&](const Parameter& it) { return it.name == name; });
  const bool is_known = found != query_parameters.end() && place == "query";
  json::object parameter = {{"name", name},
                            {"in", place},
                            {"required", place == "path"},
                            {"schema", {{"type", is_known ? found->type : "string"}}}};
  if (is_known) {
    parameter["description"] = found->text;
  }
  return parameter;
}

json::array parameters_of(const Text& text, std::string_view in_query) {
  json::array all;
  if (const std::size_t begin = text.path.find('{'); begin != std::string_view::npos) {
    const std::size_t end = text.path.find('}');
    all.push_back(parameter_of(text.path.substr(begin + 1, end - begin - 1), "path"));
  }
  std::string names = "timeout " + std::string(in_query);
  while (!names.empty()) {
    const std::size_t end = std::min(names.find(' '), names.size());
    if (end > 0) {
      all.push_back(parameter_of(std::string_view(names).substr(0, end), "query"));
    }
    names.erase(0, end + 1);
  }
  return all;
}

json::object operation_of(const Text& text, const ApiRouteName& route) {
  json::object operation = {
      {"summary", text.summary},
      {"x-needs", name_of(route.need)},
      {"parameters", parameters_of(text, route.parameters)},
      {"responses",
       {{"200",
         {{"description", "success"},
          {"content", content_of(text.answer.empty() ? as_json : text.answer)}}},
        {"default", {{"$ref", "#/components/responses/Error"}}}}}};
  if (route.need != Need::nothing) {
    operation["security"] = json::array{json::object{{"token", json::array()}}, json::object()};
  }
  if (!text.body.empty()) {
    operation["requestBody"] = {{"required", true}, {"content", content_of(text.body)}};
  }
  return operation;
}

// {"error":{"code":"busy","message":"...","retryable":true}}
json::value error_response() {
  const json::value error = {{"type", "object"},
                             {"properties",
                              {{"code", {{"type", "string"}}},
                               {"message", {{"type", "string"}}},
                               {"leader", {{"type", "string"}}},
                               {"retryable", {{"type", "boolean"}}}}}};
  return {{"description", "failure; see error.code and error.message"},
          {"content",
           {{as_json, {{"schema", {{"type", "object"}, {"properties", {{"error", error}}}}}}}}}};
}

}  // namespace

std::string openapi_document(std::string_view version) {
  json::object paths;
  for (const ApiRouteName& route : api_route_names()) {
    const auto* text = std::find_if(texts.begin(), texts.end(), [&](const Text& it) {
      return it.method == route.method && it.pattern == route.pattern;
    });
    if (text == texts.end()) {
      continue;
    }
    std::string method(text->method);
    std::transform(method.begin(), method.end(), method.begin(), [](char c) {
      return static_cast<char>(c + ('a' - 'A'));
    });
    json::value& path = paths[text->path];
    if (!path.is_object()) {
      path = json::object();
    }
    path.get_object()[method] = operation_of(*text, route);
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
       {{"responses", {{"Error", error_response()}}},
        {"securitySchemes", {{"token", {{"type", "http"}, {"scheme", "bearer"}}}}}}}});
}

}  // namespace graftd
