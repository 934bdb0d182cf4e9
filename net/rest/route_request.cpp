#include "net/rest/route_request.hpp"

#include "core/time/duration.hpp"

#include <boost/beast/core/string.hpp>

namespace graftd::rest {

std::optional<bool> parse_boolean_param(std::string_view text) {
  if (text.empty() || text == "1" || boost::beast::iequals(text, "true")) {
    return true;
  }
  if (text == "0" || boost::beast::iequals(text, "false")) {
    return false;
  }
  return std::nullopt;
}

bool is_enabled(const http::Headers& query, std::string_view name) {
  const auto found = std::ranges::find(query, name, &http::Headers::value_type::first);
  return found != query.end() && parse_boolean_param(found->second).value_or(true);
}

std::optional<Duration> parse_duration_param(std::string_view text) {
  constexpr std::chrono::hours duration_max(24 * 365 * 100);
  const auto duration = parse_duration(text);
  const bool is_valid = duration && *duration <= duration_max;
  return is_valid ? std::optional(std::chrono::duration_cast<Duration>(*duration)) : std::nullopt;
}

bool accepts_ndjson(const http::Request& request) {
  const std::string* accept = request.header("accept");
  return accept != nullptr && accept->contains("application/x-ndjson");
}

}  // namespace graftd::rest
