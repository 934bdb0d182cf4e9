#include "net/rest/not_found_hints.hpp"

#include "core/text/ascii.hpp"
#include "net/rest/routes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace graftd::rest {

namespace {

constexpr std::string_view root_hint =
    "this is a graftd node: see /v1/status for its status and /key/NAME for a key; `graftd vizor` "
    "serves the web UI on its own port";
constexpr std::string_view vizor_hint =
    "this is a graftd node; `graftd vizor` serves that path on its own port";

bool matches_pattern(std::string_view pattern, std::string_view path) {
  return pattern.ends_with('*') ? path.starts_with(pattern.substr(0, pattern.size() - 1))
                                : path == pattern;
}

// Undoes common typing mistakes: converts to lowercase and removes trailing slashes.
std::string normalize_path(std::string_view path) {
  const std::size_t end = std::max<std::size_t>(path.find_last_not_of('/') + 1, 1);
  return to_lower(std::string(path.substr(0, end)));
}

std::string display_pattern(std::string_view pattern) {
  return pattern.ends_with('*') ? std::string(pattern.substr(0, pattern.size() - 1)) + "NAME"
                                : std::string(pattern);
}

std::string list_endpoints() {
  std::vector<std::string> endpoints;
  std::string_view previous;
  for (const RouteInfo& route : list_routes()) {
    if (route.pattern != previous) {
      previous = route.pattern;
      endpoints.push_back(display_pattern(route.pattern));
    }
  }
  return fmt::format("available endpoints: {}", fmt::join(endpoints, ", "));
}

// Returns the advice for a normalized path: the correct spelling if it matches a route, otherwise
// a pointer to vizor for the paths that vizor serves, otherwise the list of all endpoints.
std::string hint_for(std::string_view path) {
  for (const RouteInfo& route : list_routes()) {
    if (matches_pattern(route.pattern, path)) {
      return "write it as " + display_pattern(route.pattern);
    }
  }
  if (path == "/" || path == "/index.html") {
    return std::string(root_hint);
  }
  if (path.starts_with("/api/") || path == "/ingest" || path == "/log" || path == "/ws") {
    return std::string(vizor_hint);
  }
  if (path.starts_with("/v2/")) {
    return "etcd's v2 API is not served; configure the client for the v3 API";
  }
  return list_endpoints();
}

}  // namespace

std::string not_found_message(std::string_view path) {
  return fmt::format("no endpoint at {}; {}", path, hint_for(normalize_path(path)));
}

}  // namespace graftd::rest
