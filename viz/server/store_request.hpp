#pragma once

#include "net/http/message.hpp"

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

// The requests that the web UI may send through POST /api/store. store_proxy.hpp executes them.

namespace graftd::viz::server {

// The way in which StoreProxy answers a request. The values named after a function of console.hpp
// call that function.
enum class StoreHandler : std::uint8_t {
  one_member,
  all_members,  // The response is {"members":{"NAME":RESPONSE}}.
  describe_value,
  list_named_findings,
  revert_keys,
};

// One row of the table of allowed requests.
struct StoreRoute {
  std::string_view method;
  std::string_view path;  // A trailing '*' matches a number.
  StoreHandler handler = StoreHandler::one_member;
  bool is_write = false;
  bool has_local_form = false;  // A member without a quorum can serve it with level=local.
  bool lists_keys = false;      // A member takes its body as `after`, and never as the prefix.
  bool revokes_token = false;
};

// A request that matches a row of that table.
struct StoreRequest {
  StoreRoute route;
  http::Request request;  // With its method, target, path, query and body.
  std::string token;      // The viewer's cluster token; may be empty.
  std::string node;       // The member that must receive the request; empty to let vizor choose.
};

// Parses {"method":"GET","target":"/v1/kv?prefix=a","body":"","token":"","node":""}. Fails with a
// 400 response if it is malformed, or the web UI has no use for that route.
std::expected<StoreRequest, http::Response> parse_store_request(std::string_view body);

}  // namespace graftd::viz::server
