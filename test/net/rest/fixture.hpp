#pragma once

#include "net/rest/routes.hpp"

#include <boost/json/value.hpp>

#include <string>
#include <string_view>

// Shared helpers for tests of the HTTP API that parse requests and render responses without a
// server.

namespace graftd::test {

// Returns a request as the HTTP server would pass it to the API. `target` may include a query.
http::Request make_request(std::string method, const std::string& target, std::string body = "");
// Returns `request` with one header appended. `name` must be in lower case.
http::Request with_header(http::Request request, std::string name, std::string value);

// Parses `request` with rest::parse_request(). Fails the test if the request is rejected.
rest::Call parse_call(const http::Request& request, const rest::Limits& limits = {});
// Returns the response with which rest::parse_request() rejects `request`. Fails the test if the
// request is accepted.
http::Response expect_rejection(const http::Request& request, const rest::Limits& limits = {});

// Returns the HTTP response to `request` if the replica responds with `body`, in term 7 and at
// applied index 42.
http::Response render_for(const http::Request& request, kv::Response body);

// Returns the "error" object from the JSON body of `response`. Throws if there is none.
boost::json::value error_json(const http::Response& response);
// Returns the value of the header `name`, or "(none)" if `response` has no such header.
std::string header_value(const http::Response& response, std::string_view name);

}  // namespace graftd::test
