#pragma once

#include "core/kv/request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace graftd::api {

// What the reader of a route gets to see.
struct RouteRequest {
  http::Request& http_request;  // the body may be moved out
  const http::Headers& query;
  std::string path_param;  // what the pattern's '*' stands for, percent-decoded
  const Limits& limits;
  ResponseFormat& format;  // of the answer
};

// Nothing for the replica, something, or a refusal.
using ParseResult = std::variant<std::monostate, kv::Request, http::Response>;

inline const std::string* find_parameter(const RouteRequest& input, std::string_view name) {
  const auto found = std::find_if(input.query.begin(), input.query.end(), [name](const auto& pair) {
    return pair.first == name;
  });
  return found == input.query.end() ? nullptr : &found->second;
}

// A number in decimal digits, and nothing else, into `number`; false: that is not what it is, or it
// is below `least`.
bool parse_number(std::string_view text, std::uint64_t& number, std::uint64_t min = 1);

// As read_time (core/duration.hpp); nothing for what is no time.
std::optional<Duration> parse_duration_param(std::string_view text);

// A line of JSON for each thing, instead of one document.
bool accepts_ndjson(const http::Request& request);

// Sets the level of a read, or refuses.
template <class ReadRequest>
ParseResult with_consistency(const RouteRequest& input, ReadRequest request) {
  const std::string* level = find_parameter(input, "level");
  const bool is_local = level != nullptr && *level == "local";
  if (level != nullptr && !is_local && *level != "linearizable") {
    return http::bad_request("level must be \"linearizable\" (the default) or \"local\"");
  }
  request.consistency = is_local ? kv::ReadConsistency::local : kv::ReadConsistency::linearizable;
  return request;
}

}  // namespace graftd::api
