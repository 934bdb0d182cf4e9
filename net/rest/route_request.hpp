#pragma once

#include "core/kv/request.hpp"
#include "net/http/message.hpp"
#include "net/rest/routes.hpp"

#include <algorithm>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// The input and result types of the route parsers, and helpers that the parsers share.

namespace graftd::rest {

// The input of a route's parser: an HTTP request that has been matched to the route. The references
// are valid only during the parser's call.
struct RouteRequest {
  http::Request& http_request;  // The parser may move the body out.
  const http::Headers& query;   // The percent-decoded query parameters.
  std::string path_param;       // The percent-decoded text that matched the pattern's '*'.
  const Limits& limits;
  ResponseFormat& format;  // Output: the parser records how to render the response.
};

// The result of a route's parser: the request for the replica, nullopt if the route is served
// without one, or the error response for the client.
using ParseResult = std::expected<std::optional<kv::Request>, http::Response>;

// Returns a parser's failure: a 400 response with `message`.
inline std::unexpected<http::Response> reject(std::string_view message) {
  return std::unexpected(http::bad_request(message));
}

// Returns the value of the first query parameter called `name`, or null if there is none. A
// parameter without a value yields an empty string.
inline const std::string* find_parameter(const RouteRequest& input, std::string_view name) {
  const auto found = std::find_if(input.query.begin(), input.query.end(), [name](const auto& pair) {
    return pair.first == name;
  });
  return found == input.query.end() ? nullptr : &found->second;
}

// Parses the value of a boolean parameter. An empty value, as in "?keys", means true. Returns
// nullopt unless `text` is that, 1, 0, or "true" or "false" in any case.
std::optional<bool> parse_boolean_param(std::string_view text);

// Returns true if `query` has the boolean parameter `name`, and its value is not false.
bool is_enabled(const http::Headers& query, std::string_view name);

// Parses a duration with units, such as "500ms" or "1m30s" (see parse_duration() in
// core/time/duration.hpp). Returns nullopt if `text` is invalid or exceeds 100 years.
std::optional<Duration> parse_duration_param(std::string_view text);

// Returns true if the Accept header asks for newline-delimited JSON (application/x-ndjson).
bool accepts_ndjson(const http::Request& request);

// Returns the read `request` with its consistency set from the ?level parameter: "linearizable"
// (the default) or "local". Returns a 400 response for any other level.
template <class ReadRequest>
ParseResult with_consistency(const RouteRequest& input, ReadRequest request) {
  const std::string* level = find_parameter(input, "level");
  const bool is_local = level != nullptr && *level == "local";
  if (level != nullptr && !is_local && *level != "linearizable") {
    return reject("level must be \"linearizable\" (the default) or \"local\"");
  }
  request.consistency = is_local ? kv::ReadConsistency::local : kv::ReadConsistency::linearizable;
  return request;
}

}  // namespace graftd::rest
