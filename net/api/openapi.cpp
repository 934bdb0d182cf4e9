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
    Text{"POST", "/key", "/key", "Write several keys at once: {\"name\":\"value\"}", as_json},
    Text{"GET", "/key/*", "/key/{key}", "Read a key as {\"name\":\"value\"}"},
    Text{"DELETE", "/key/*", "/key/{key}", "Delete a key; it is no error if there is none"},
    Text{"GET", "/v1/kv/*", "/v1/kv/{key}", "Read the bytes of a key", {}, as_bytes},
    Text{"PUT",
         "/v1/kv/*",
         "/v1/kv/{key}",
         "Write the bytes of a key; If-Match and If-None-Match make it depend on what is there",
         as_bytes},
    Text{"DELETE", "/v1/kv/*", "/v1/kv/{key}", "Delete a key; If-Match as for PUT"},
    Text{"GET", "/v1/kv", "/v1/kv", "List keys in their order, with values, now or at a revision"},
    Text{"DELETE", "/v1/kv", "/v1/kv", "Delete all keys that begin so, in one revision"},
    Text{"GET",
         "/v1/watch",
         "/v1/watch",
         "Tell what happens to keys, as it happens: server-sent events, or lines of JSON",
         {},
         "text/event-stream"},
    Text{"POST",
         "/v1/txn",
         "/v1/txn",
         "Read, write and delete keys at once, if conditions hold",
         as_json},
    Text{"POST", "/v1/compact", "/v1/compact", "Forget what keys were before a revision"},
    Text{
        "GET", "/v1/snapshot", "/v1/snapshot", "The whole store, for graftd restore", {}, as_bytes},
    Text{"POST", "/v1/leases", "/v1/leases", "Make a lease, to which keys can be tied"},
    Text{"GET", "/v1/leases", "/v1/leases", "All leases, and how long each has"},
    Text{"GET", "/v1/leases/*", "/v1/leases/{lease}", "A lease with its keys"},
    Text{"DELETE", "/v1/leases/*", "/v1/leases/{lease}", "End a lease now, with all its keys"},
    Text{"POST",
         "/v1/leases/*",
         "/v1/leases/{lease}/keepalive",
         "Give a lease its whole time again; 404 when it has ended"},
    Text{"POST", "/join", "/join", "Become a member: what a starting node asks", as_json},
    Text{"GET", "/v1/status", "/v1/status", "What this node knows of itself and its cluster"},
    Text{"GET", "/v1/members", "/v1/members", "The members, and how far each is"},
    Text{"POST", "/v1/members", "/v1/members", "Add a member before it is started", as_json},
    Text{"DELETE", "/v1/members/*", "/v1/members/{id}", "Remove a member"},
    Text{"POST", "/v1/members/*", "/v1/members/{id}/promote", "Make a learner a voter"},
    Text{"GET", "/v1/leader", "/v1/leader", "Who leads"},
    Text{"POST", "/v1/leader/transfer", "/v1/leader/transfer", "Move leadership"},
    Text{"GET", "/livez", "/livez", "Whether this node works", {}, as_text},
    Text{"GET", "/readyz", "/readyz", "Whether it can take requests", {}, as_text},
    Text{"GET", "/version", "/version", "The version of graftd"},
    Text{"GET", "/metrics", "/metrics", "Figures for Prometheus", {}, as_text},
    Text{"GET", "/openapi.json", "/openapi.json", "This document"},
    Text{"POST", "/v1/login", "/v1/login", "A token for a name and a password", as_json},
    Text{"GET", "/v1/login", "/v1/login", "Who asks, and what they may"},
    Text{"DELETE", "/v1/login", "/v1/login", "End the token that this is sent with"},
    Text{"GET", "/v1/users", "/v1/users", "All users, with their roles"},
    Text{"PUT",
         "/v1/users/*",
         "/v1/users/{name}",
         "Make a user, or set their roles or password",
         as_json},
    Text{"DELETE", "/v1/users/*", "/v1/users/{name}", "Remove a user, with their tokens"},
    Text{"GET", "/v1/roles", "/v1/roles", "All roles, and what each may"},
    Text{"PUT", "/v1/roles/*", "/v1/roles/{name}", "Make a role, or say anew what it may", as_json},
    Text{"DELETE", "/v1/roles/*", "/v1/roles/{name}", "Remove a role, also from its users"},
    Text{"GET", "/v1/tokens", "/v1/tokens", "All tokens, without their secrets"},
    Text{"POST", "/v1/tokens", "/v1/tokens", "Make a token; its secret is told this once", as_json},
    Text{"DELETE", "/v1/tokens/*", "/v1/tokens/{id}", "Revoke a token, and end its streams"},
};

struct Parameter {
  std::string_view name;
  std::string_view type;
  std::string_view text;
};

constexpr std::array parameters = {
    Parameter{"timeout", "string", "how long the node may try, like 500ms or 2s"},
    Parameter{"entry", "integer", "an entry of the log: its term, and the chain of all up to it"},
    Parameter{"verbose", "boolean", "taken and not needed: the answer always says why"},
    Parameter{"level", "string", "linearizable, or local: what this node has, even if it is old"},
    Parameter{"revision", "integer", "what was there at this revision"},
    Parameter{"json", "boolean", "all that is known of the key"},
    Parameter{"ttl", "string", "the time without a sign of life after which it ends, like 30s"},
    Parameter{"lease", "integer", "the key goes with this lease"},
    Parameter{"id", "integer", "a number for the lease; without it one is chosen"},
    Parameter{"prefix", "string", "the beginning of the keys; empty: all"},
    Parameter{"limit", "integer", "how many keys an answer has at most"},
    Parameter{"after", "string", "keys behind this one"},
    Parameter{"keys", "boolean", "without their values"},
    Parameter{"count", "boolean", "only how many there are"},
    Parameter{"prev", "boolean", "the answer tells what the key was"},
    Parameter{"key", "string", "one key"},
    Parameter{"since", "integer", "the first revision that is told; without it the next one"},
    Parameter{"before", "boolean", "also what the keys were"},
    Parameter{"mark", "string", "the time between two signs of life, like 10s"},
    Parameter{"to", "string", "the member that shall lead; without it one is chosen"},
};

json::value content_of(std::string_view type) {
  return {{type, {{"schema", {{"type", type == as_json ? "object" : "string"}}}}}};
}

json::object parameter_of(std::string_view name, std::string_view place) {
  const auto* found = std::find_if(
      parameters.begin(), parameters.end(), [&](const Parameter& it) { return it.name == name; });
  const bool is_known = found != parameters.end() && place == "query";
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
         {{"description", "done"},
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
  return {{"description", "refused: error.code and a sentence say why"},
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
  return json::serialize(
      json::object{{"openapi", "3.0.3"},
                   {"info",
                    {{"title", "graftd"},
                     {"version", version},
                     {"description",
                      "Keys and values on several machines by Raft. Any node takes any request."}}},
                   {"paths", std::move(paths)},
                   {"components",
                    {{"responses", {{"Error", error_response()}}},
                     {"securitySchemes", {{"token", {{"type", "http"}, {"scheme", "bearer"}}}}}}}});
}

}  // namespace graftd
