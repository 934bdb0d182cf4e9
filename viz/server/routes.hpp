#pragma once

#include "net/http/server.hpp"
#include "viz/server/server.hpp"
#include "viz/server/tokens.hpp"

#include <span>
#include <string_view>

namespace graftd::viz {

struct Route {
  std::string_view path;  // with a '*' at its end: all that begin so
  Right needs;            // where vizor is closed
  bool posted;            // else it takes GET and HEAD
  void (*answer)(VizorServer::State& state, HttpRequest&& request, const HttpRespond& respond);
};

// All that vizor answers.
std::span<const Route> all_routes();
// The first that fits; the last one fits all.
const Route& route_of(std::string_view path);

}  // namespace graftd::viz
